/** Non-streaming responses on the Raft paths. Errors are formatted as in Go's net/http. */

import type { IncomingMessage, ServerResponse } from "node:http";
import type { Timers } from "@kvorum/base";

/**
 * How long a rejected sender may keep sending before the connection is destroyed. This gives the
 * sender time to read the error response.
 */
const LINGER_MS = 5_000;

/** Sends an error message and a newline as text/plain. Does nothing if the connection is closed. */
export function plainText(response: ServerResponse, status: number, text: string): void {
  if (response.headersSent || response.destroyed) return;
  response.statusCode = status;
  response.setHeader("Content-Type", "text/plain; charset=utf-8");
  response.setHeader("X-Content-Type-Options", "nosniff");
  response.end(`${text}\n`);
}

/**
 * Like plainText, for a request whose body is still arriving. Closing with unread bytes would
 * discard the response, so the body is drained for a few seconds before the connection is
 * destroyed.
 */
export function rejectBody(
  request: IncomingMessage,
  response: ServerResponse,
  options: { readonly status: number; readonly text: string; readonly timers: Timers },
): void {
  plainText(response, options.status, options.text);
  if (request.complete || request.destroyed) return;
  request.resume();
  const { socket } = request;
  // Node discards the remaining body without emitting request events, so listen on the socket.
  const cancel = (): void => timer.cancel();
  const timer = options.timers.after(LINGER_MS, () => {
    socket.off("close", cancel);
    if (!request.complete) socket.destroy();
  });
  socket.once("close", cancel);
}

export function emptyResponse(response: ServerResponse, status: number): void {
  if (response.headersSent || response.destroyed) return;
  response.statusCode = status;
  response.end();
}

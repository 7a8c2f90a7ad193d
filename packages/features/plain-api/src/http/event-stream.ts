/** The Server-Sent Events format. */

import type { Problem, ResponseOutput } from "@kvorum/feature-kit";
import type { HttpExchange } from "@kvorum/server/extension";
import { RECONNECT_DELAY_MS } from "../limits.ts";

/** Event streams are always UTF-8, but some HTTP clients decode a text type without a charset as Latin-1. */
export const EVENT_STREAM_TYPE = "text/event-stream; charset=utf-8";

export function beginEventStream(
  exchange: HttpExchange,
  output: ResponseOutput,
  revision: number,
): void {
  exchange.isWatch = true;
  // Keeps nginx from buffering the stream.
  exchange.setHeader("X-Accel-Buffering", "no");
  output.begin(EVENT_STREAM_TYPE, revision);
  // Resend the client's last event ID, because the HTML standard starts each stream with an empty
  // ID. Otherwise, a strict client would lose its position if the stream failed before sending its
  // first ID.
  const position = /^\d+$/.exec(exchange.header("last-event-id") ?? "")?.[0];
  exchange.write(
    `${position === undefined ? "" : `id: ${position}\n`}retry: ${RECONNECT_DELAY_MS}\n\n`,
  );
}

/**
 * @param data - JSON, which never contains a line break.
 * @param id - the position to resume from. An empty string clears the client's position.
 */
export function event(name: string, data: string, id?: number | ""): string {
  return `${id === undefined ? "" : `id: ${id}\n`}event: ${name}\ndata: ${data}\n\n`;
}

/** The event is not named `error`, because EventSource uses that name itself. */
export function endWithProblem(exchange: HttpExchange, problem: Problem): void {
  exchange.write(event("problem", JSON.stringify(problem)));
  exchange.end();
}

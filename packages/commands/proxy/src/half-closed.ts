/**
 * Handles clients that half-close the connection after sending a request. Such a client still gets
 * the response, because a write may have been applied. Requests that wait for other clients, such
 * as watches and locks, are cancelled instead, because a half-close is indistinguishable from a
 * disconnect.
 */

import type { RequestListener, Server } from "node:http";
import type { Socket } from "node:net";
import { allowHttpHalfOpen } from "@kvorum/base/node-internals";
import { RequestPipeline } from "@kvorum/net";

const waitingRequests = [
  /\/(v2|api\/v1)\/.*[?&]wait=/,
  /\/v3\/(watch|lock\/lock|lease\/keepalive|election\/(campaign|observe))\b/,
  /\/api\/v1\/watch\b/,
];

/** Passes each connection's requests to `handler`, one at a time. */
export function serveRequests(server: Server, handler: RequestListener): void {
  allowHttpHalfOpen(server);
  server.on("connection", (socket: Socket) => {
    socket.allowHalfOpen = true;
  });
  server.on("request", (request, response) => {
    const { url = "", socket } = request;
    RequestPipeline.of(socket).add(response, () => {
      handler(request, response);
      if (!waitingRequests.some((pattern) => pattern.test(url))) return;
      const leave = (): void => void socket.destroy();
      if (socket.readableEnded) leave();
      else socket.once("end", leave);
      response.once("close", () => socket.off("end", leave));
    });
  });
}

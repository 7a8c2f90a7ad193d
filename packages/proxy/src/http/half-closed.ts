/**
 * Clients that half-close the connection after a request still get the response, because a write
 * may have been applied. A half-close looks like a disconnect, so requests that wait for other
 * clients are cancelled when the client closes its side.
 */

import type { Server } from "node:http";
import type { Socket } from "node:net";
import { allowHttpHalfOpen } from "@kvorum/base/node-internals";

const waitingRequest =
  /\/v2\/.*[?&]wait=|\/v3\/(watch|lock\/lock|lease\/keepalive|election\/(campaign|observe))\b/;

export function respondAfterHalfClose(server: Server): void {
  allowHttpHalfOpen(server);
  server.on("connection", (socket: Socket) => {
    socket.allowHalfOpen = true;
  });
  server.on("request", ({ url = "", socket }, response) => {
    if (!waitingRequest.test(url)) return;
    const leave = (): void => void socket.destroy();
    if (socket.readableEnded) leave();
    else socket.once("end", leave);
    response.once("close", () => socket.off("end", leave));
  });
}

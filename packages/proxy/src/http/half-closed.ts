/**
 * Clients that end their side of the connection behind a request still get its answer, as a write may
 * have been carried out. One that is gone looks the same, so answers that wait for what others do end
 * with the client's side.
 */

import type { Server } from "node:http";
import type { Socket } from "node:net";
import { allowHttpHalfOpen } from "@kvorum/base/node-internals";

const waitingRequest =
  /\/v2\/.*[?&]wait=|\/v3\/(watch|lock\/lock|lease\/keepalive|election\/(campaign|observe))\b/;

export function answerHalfClosed(server: Server): void {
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

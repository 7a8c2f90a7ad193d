/**
 * Closing a socket with unread input resets the connection, which can erase the last response
 * (RFC 9112, section 9.6).
 */

import type { Socket } from "node:net";
import { overrideHttpClose } from "@kvorum/base/node-internals";
import { unreferencedTimers } from "@kvorum/base/system";
import { LINGER_MS } from "./limits.ts";

/** A client that sends nothing for this long is assumed to have no input in flight. */
const QUIET_MS = 200;

/** After the last response, half-closes the socket and discards its input for up to LINGER_MS. */
export function lingerOnClose(socket: Socket): void {
  overrideHttpClose(socket, () => {
    if (socket.writableEnded) return;
    // Detach the parser, and the listeners that pause the socket while requests are waiting.
    socket.removeAllListeners("data").removeAllListeners("resume");
    socket.on("data", () => {}).resume();
    socket.end(() => destroyWhenQuiet(socket, LINGER_MS));
  });
}

function destroyWhenQuiet(socket: Socket, leftMs: number): void {
  const { bytesRead } = socket;
  const check = (): void => {
    if (socket.bytesRead === bytesRead || leftMs <= QUIET_MS) socket.destroy();
    else destroyWhenQuiet(socket, leftMs - QUIET_MS);
  };
  // Timers run before sockets are read, so after a long iteration every client would seem quiet.
  unreferencedTimers.after(QUIET_MS, () => unreferencedTimers.soon(check));
}

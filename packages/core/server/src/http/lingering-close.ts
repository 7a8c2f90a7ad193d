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
    socket.end(() => {
      const limit = unreferencedTimers.after(LINGER_MS, () => socket.destroy());
      socket.once("close", () => limit.cancel());
      socket.setTimeout(QUIET_MS, () => socket.destroy());
    });
  });
}

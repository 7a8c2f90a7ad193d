/**
 * Accepts the connections that wait in a listener's backlog. Since version 1.45, libuv accepts one
 * connection per event-loop iteration. The iterations of a busy member are long, so clients and
 * peers that reconnect together would time out in the backlog.
 *
 * This needs Linux and koffi. Without them, only libuv accepts connections.
 */

import { type Server, Socket } from "node:net";
import { listeningDescriptorOf } from "@kvorum/base/node-internals";
import { connectionAcceptor, SystemCallError } from "../process/c-library.ts";

/** Connections accepted per listener and iteration. Each takes about 50 microseconds. */
const MAX_BATCH = 128;

interface SocketOptions {
  readonly highWaterMark: number;
  readonly noDelay: boolean;
  readonly keepAlive: boolean;
  readonly keepAliveInitialDelay: number;
}

let accept: ((listener: number) => number) | undefined;

/** Makes `server` emit `connection` for a batch of waiting connections in each iteration. */
export function drainBacklog(server: Server, options: SocketOptions): void {
  const { noDelay, keepAlive, keepAliveInitialDelay, ...streamOptions } = options;
  /** Connections that libuv accepted in this iteration and the previous one. */
  let recentCount = 0;
  let isDraining = false;
  server.on("connection", () => {
    if (isDraining) return;
    setImmediate(() => setImmediate(() => recentCount--));
    // Loading koffi takes over 10 ms, so wait until consecutive iterations suggest a backlog.
    if (recentCount++ === 0) return;
    accept ??= loadAcceptor();
    isDraining = true;
    try {
      for (let count = 0; count < MAX_BATCH; count++) {
        const fd = accept(listeningDescriptorOf(server));
        if (fd < 0) return;
        const socket = new Socket({ ...streamOptions, fd, readable: true, writable: true });
        // The constructor records these options for `connect`, but does not apply them.
        socket.setNoDelay(noDelay).setKeepAlive(keepAlive, keepAliveInitialDelay);
        server.emit("connection", socket);
      }
    } finally {
      isDraining = false;
    }
  });
}

function loadAcceptor(): (listener: number) => number {
  try {
    return connectionAcceptor();
  } catch (error) {
    if (error instanceof SystemCallError) return () => -1;
    throw error;
  }
}

/**
 * Responds to `/livez` and `/readyz` while a large store is being opened, so that a liveness probe
 * does not restart the member. Any other request stays in its socket until the member serves it.
 */

import type { Socket } from "node:net";

const PROBE = /^GET \/(livez|readyz)[ ?/]/;

/**
 * Passes the socket's first chunk to `listener`, and leaves the socket paused with that chunk
 * unread. Returns a function that stops waiting for the chunk.
 */
export function peek(socket: Socket, listener: (chunk: Buffer) => void): () => void {
  const onData = (chunk: Buffer): void => {
    socket.pause();
    socket.unshift(chunk);
    listener(chunk);
  };
  socket.once("data", onData);
  return () => socket.off("data", onData).pause();
}

/** If `chunk` starts a probe, responds to it, closes the connection and returns true. */
export function respondToProbe(socket: Socket, chunk: Buffer, details: string): boolean {
  const name = PROBE.exec(chunk.toString("latin1", 0, 16))?.[1];
  if (name === undefined) return false;
  const [status, body] =
    name === "livez"
      ? ["200 OK", "ok\n"]
      : ["503 Service Unavailable", `[-]startup failed: the member is starting\n${details}`];
  socket.resume();
  socket.write(
    `HTTP/1.1 ${status}\r\nContent-Type: text/plain; charset=utf-8\r\n` +
      `Content-Length: ${Buffer.byteLength(body)}\r\nConnection: close\r\n\r\n${body}`,
  );
  socket.destroySoon();
  return true;
}

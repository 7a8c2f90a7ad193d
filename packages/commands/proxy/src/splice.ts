import type { Socket } from "node:net";

/** Time without progress after which output for a socket whose counterpart has closed is dropped. */
const FLUSH_TIMEOUT_MS = 30_000;

/**
 * Pipes two sockets together. A half-close is passed on in each direction independently. If one
 * socket closes, the other closes after it has sent the bytes that were already forwarded to it.
 */
export function splice(a: Socket, b: Socket): void {
  for (const [from, to] of [
    [a, b],
    [b, a],
  ] as const) {
    from.allowHalfOpen = true;
    from.pipe(to);
    from.on("close", () => {
      // Closing a socket with unread input resets the connection, which discards unsent output.
      to.unpipe(from).resume();
      to.setTimeout(FLUSH_TIMEOUT_MS, () => to.destroy());
      to.destroySoon();
    });
  }
}

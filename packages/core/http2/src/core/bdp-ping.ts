/**
 * Delays the ACK of grpc-go's BDP pings.
 *
 * To estimate the bandwidth-delay product, a grpc-go client sends a PING whenever it receives DATA
 * and has no such ping outstanding. With an immediate ACK, almost every unary call would cost both
 * sides a second read and a second write. The client enlarges its windows only if more than 43 KB
 * arrive before the ACK, so the ACK can wait while a connection carries little data. It is appended
 * to the write that reaches BDP_ACK_BYTES, or sent with the connection's next tick.
 */

import type { FrameWriter } from "./frame-writer.ts";
import { FLAG_ACK } from "./protocol.ts";

/** grpc-go uses this payload only for BDP pings. Its keepalive pings are acknowledged immediately. */
export const BDP_PING: Uint8Array = Uint8Array.of(2, 4, 16, 16, 9, 14, 7, 7);

export const BDP_ACK_BYTES = 16 << 10;

export class DelayedBdpAck {
  readonly #writer: FrameWriter;
  /** The output that may still be written before the ACK. Null if no ACK is pending. */
  #remainingBytes: number | null = null;

  constructor(writer: FrameWriter) {
    this.#writer = writer;
  }

  /** Records a BDP ping. The previous one must have been acknowledged. */
  delay(): void {
    this.#remainingBytes = BDP_ACK_BYTES;
  }

  /** Call before the writer's output is taken. */
  beforeWrite(): void {
    if (this.#remainingBytes === null) return;
    this.#remainingBytes -= this.#writer.output.length;
    if (this.#remainingBytes <= 0) this.send();
  }

  /** Writes the pending ACK, if any. */
  send(): void {
    if (this.#remainingBytes === null) return;
    this.#remainingBytes = null;
    this.#writer.ping(FLAG_ACK, BDP_PING);
  }
}

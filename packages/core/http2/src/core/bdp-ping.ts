/**
 * Delays the ACK of grpc-go's BDP pings.
 *
 * To estimate the bandwidth-delay product, a grpc-go client sends a PING whenever it receives DATA
 * and has no such ping outstanding. An immediate ACK would cost a second socket write for almost
 * every unary call. The ACK is therefore appended to the next write. The client reads the data in
 * that write while its ping is still outstanding, so it also sends half as many pings.
 */

import type { FrameWriter } from "./frame-writer.ts";
import { FLAG_ACK } from "./protocol.ts";
import { type TimerWheel, WheelTimer } from "./timer-wheel.ts";

/** grpc-go uses this payload only for BDP pings. Its keepalive pings are acknowledged immediately. */
export const BDP_PING: Uint8Array = Uint8Array.of(2, 4, 16, 16, 9, 14, 7, 7);

/** The ACK is sent alone if the connection has no other output for this long. */
export const BDP_ACK_DELAY_MS = 50;

export class DelayedBdpAck extends WheelTimer {
  readonly #wheel: TimerWheel;
  readonly #writer: FrameWriter;
  #isPending = false;

  constructor(wheel: TimerWheel, writer: FrameWriter) {
    super();
    this.#wheel = wheel;
    this.#writer = writer;
  }

  /** Records a BDP ping. The previous one must have been acknowledged. */
  delay(nowMs: number): void {
    this.#isPending = true;
    this.#wheel.start(this, nowMs + BDP_ACK_DELAY_MS);
  }

  /** Writes the pending ACK, if any. */
  send(): void {
    if (!this.#isPending) return;
    this.cancel();
    this.#writer.ping(FLAG_ACK, BDP_PING);
  }

  cancel(): void {
    this.#isPending = false;
    this.#wheel.stop(this);
  }

  override fire(): void {
    this.send();
  }
}

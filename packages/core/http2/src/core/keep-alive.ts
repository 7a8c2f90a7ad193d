/**
 * Keepalive for idle peers. After an interval with no received bytes, a PING is sent. If nothing
 * arrives within the timeout, the peer is considered dead. Any received byte counts as a response.
 *
 * Also defines the payloads that identify our pings, so that unrelated ACKs have no effect.
 */

import type { Http2Limits } from "./limits.ts";

export const KEEPALIVE_PING: Uint8Array = Uint8Array.of(0x6b, 0x76, 0x6f, 0x72, 0x75, 0x6d, 0, 1);
export const DRAIN_PING: Uint8Array = Uint8Array.of(0x6b, 0x76, 0x6f, 0x72, 0x75, 0x6d, 0, 2);

/** Returns whether the eight bytes at `start` equal `payload`. */
export function isPing(buffer: Uint8Array, start: number, payload: Uint8Array): boolean {
  for (let i = 0; i < payload.length; i++) if (buffer[start + i] !== payload[i]) return false;
  return true;
}

export class KeepAlive {
  /** When data was last received. */
  receivedMs: number;
  readonly #limits: Http2Limits;
  #pingSentMs = 0;
  #isPingOut = false;

  constructor(limits: Http2Limits, nowMs: number) {
    this.#limits = limits;
    this.receivedMs = nowMs;
  }

  /**
   * Returns the action that is due. Returns "ping" only if `mayPing` is true, and then records the
   * ping as sent.
   */
  check(nowMs: number, mayPing: boolean): "nothing" | "ping" | "give up" {
    const { keepaliveIntervalMs, keepaliveTimeoutMs } = this.#limits;
    if (this.#isPingOut) {
      if (this.receivedMs > this.#pingSentMs) this.#isPingOut = false;
      else if (nowMs - this.#pingSentMs >= keepaliveTimeoutMs) return "give up";
      return "nothing";
    }
    if (
      !mayPing ||
      nowMs - this.receivedMs < keepaliveIntervalMs ||
      nowMs - this.#pingSentMs < keepaliveIntervalMs
    ) {
      return "nothing";
    }
    this.#isPingOut = true;
    this.#pingSentMs = nowMs;
    return "ping";
  }

  /** Records the ping ACK, which may arrive in the same millisecond as the ping was sent. */
  acknowledged(): void {
    this.#isPingOut = false;
  }
}

/**
 * Rate limits on the stream resets and pings that a server accepts from one client.
 *
 * A reset is free for the client but costs the server work, so resets are rate-limited. The limit
 * allows every open call to be canceled or to time out at the same moment. Pings are
 * unrestricted while there is traffic, but must keep a minimum interval on an idle connection.
 */

import type { Http2Limits } from "./limits.ts";
import { TokenBucket } from "./token-bucket.ts";

/** The fraction of the minimum interval by which network delays may make a ping early. */
const PING_JITTER = 0.1;
/**
 * The share of a reset that a complete but dropped request costs. It started no work, and a slow
 * server causes many such resets in a correct client.
 */
const DROPPED_COST = 1 / 32;

export class ResetPingLimits {
  readonly #limits: Http2Limits;
  #incompleteDrops = 0;
  readonly #resets: TokenBucket;
  readonly #pings: TokenBucket;
  #pingStrikes = 0;
  #lastPingMs = Number.NEGATIVE_INFINITY;
  #sentAtPing = 0;

  constructor(limits: Http2Limits, nowMs: number) {
    this.#limits = limits;
    this.#resets = new TokenBucket({
      burst: limits.resetBurst,
      perSecond: limits.resetsPerSecond,
      nowMs,
    });
    this.#pings = new TokenBucket({ burst: limits.pingBurst, perSecond: 10, nowMs });
  }

  /** Records that the client reset an open stream. Returns false if it exceeds the rate limit. */
  onReset(nowMs: number, isDropped: boolean): boolean {
    if (isDropped) this.#incompleteDrops++;
    return this.#resets.take(nowMs);
  }

  /** Records that the end of a dropped request has arrived. */
  onDroppedEnd(): void {
    if (this.#incompleteDrops === 0) return;
    this.#incompleteDrops--;
    this.#resets.refund(1 - DROPPED_COST);
  }

  /**
   * Records a ping. Returns false if the client has exceeded the ping limit. `framesSent` is used
   * to detect traffic since the previous ping.
   */
  onPing(nowMs: number, framesSent: number): boolean {
    const limits = this.#limits;
    const sinceMs = nowMs - this.#lastPingMs;
    this.#lastPingMs = nowMs;
    if (framesSent !== this.#sentAtPing) {
      this.#sentAtPing = framesSent;
      this.#pingStrikes = 0;
      return true;
    }
    if (sinceMs < (1 - PING_JITTER) * limits.pingMinIntervalMs) this.#pingStrikes++;
    return this.#pingStrikes <= limits.maxPingStrikes && this.#pings.take(nowMs);
  }
}

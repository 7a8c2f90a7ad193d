/**
 * Rate limits on the stream resets and pings that a server accepts from one client.
 *
 * A reset is free for the client but costs the server work, so resets are rate-limited. The
 * connection is also closed if most streams are reset right after they are opened. Calls with a
 * deadline have a separate limit, because they may all expire together after a pause. Pings are
 * unrestricted while there is traffic, but must keep a minimum interval on an idle connection.
 */

import type { Http2Limits } from "./limits.ts";
import type { Http2Stream } from "./stream.ts";
import { tickAt, ticksOf } from "./ticks.ts";
import { TokenBucket } from "./token-bucket.ts";

/** The fraction of the minimum interval by which network delays may make a ping early. */
const PING_JITTER = 0.1;

export class ResetPingLimits {
  readonly #limits: Http2Limits;
  readonly #resets: TokenBucket;
  readonly #expiries: TokenBucket;
  #streamsInWindow = 0;
  #prematureInWindow = 0;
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
    this.#expiries = new TokenBucket({
      burst: limits.expiryBurst,
      perSecond: limits.resetsPerSecond,
      nowMs,
    });
    this.#pings = new TokenBucket({ burst: limits.pingBurst, perSecond: 10, nowMs });
  }

  /** Records that a stream closed, for any reason. */
  onStreamClosed(): void {
    if (++this.#streamsInWindow < this.#limits.prematureResetStreams) return;
    this.#streamsInWindow = 0;
    this.#prematureInWindow = 0;
  }

  /** Records a stream reset by the client. Returns the limit that it exceeds, or null. */
  onReset(stream: Http2Stream, nowMs: number): "premature_resets" | "resets" | null {
    const ageTicks = tickAt(nowMs) - stream.openedTick;
    const isPremature = ageTicks < ticksOf(this.#limits.prematureResetMs);
    if (isPremature && ++this.#prematureInWindow > this.#limits.prematureResetStreams / 2) {
      return "premature_resets";
    }
    const isBeforeResponse = !stream.localClosed;
    return isBeforeResponse && !this.#resets.take(nowMs) ? "resets" : null;
  }

  /**
   * Records that the client reset a call that had a deadline. Returns false if such resets exceed
   * their rate limit.
   */
  onExpiry(nowMs: number): boolean {
    return this.#expiries.take(nowMs);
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

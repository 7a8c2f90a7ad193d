/**
 * Replication statistics for the v2 API's `/v2/stats`: append messages (including empty ones that
 * only carry a commit index) and follower latency.
 */

import type { Clock } from "@kvorum/base";
import type { raftpb } from "@kvorum/proto";
import { MessageType } from "@kvorum/raft";

/** Maximum number of recent messages that a rate is computed from. */
const RATE_MESSAGES = 200;
/** The rate is reported as zero if there has been no message for this long. */
const RATE_IDLE_MS = 1000;
/** Approximate size of a message without its entries. */
const MESSAGE_BYTES = 32;

export interface TrafficRate {
  readonly messagesPerSecond: number;
  readonly bytesPerSecond: number;
}

/** Messages in one direction. */
export class AppendTraffic {
  count = 0;
  /** The elements are reused, because they live long enough to need a full garbage collection. */
  readonly #recent: { atMs: number; bytes: number }[] = [];
  #next = 0;

  add(bytes: number, atMs: number): void {
    this.count++;
    const message = (this.#recent[this.#next] ??= { atMs, bytes });
    message.atMs = atMs;
    message.bytes = bytes;
    this.#next = (this.#next + 1) % RATE_MESSAGES;
  }

  rate(nowMs: number): TrafficRate {
    let firstMs = nowMs;
    let lastMs = Number.NEGATIVE_INFINITY;
    let bytes = 0;
    for (const message of this.#recent) {
      firstMs = Math.min(firstMs, message.atMs);
      lastMs = Math.max(lastMs, message.atMs);
      bytes += message.bytes;
    }
    const seconds = (lastMs - firstMs) / 1000;
    if (nowMs - lastMs > RATE_IDLE_MS || seconds <= 0) {
      return { messagesPerSecond: 0, bytesPerSecond: 0 };
    }
    return {
      messagesPerSecond: this.#recent.length / seconds,
      bytesPerSecond: bytes / seconds,
    };
  }
}

/** A follower's latency from an append to its response, in milliseconds. */
export interface FollowerStatistics {
  readonly currentMs: number;
  readonly averageMs: number;
  readonly standardDeviationMs: number;
  readonly minimumMs: number;
  readonly maximumMs: number;
  readonly successes: number;
  readonly failures: number;
}

interface Follower {
  /** When the oldest unacknowledged append was sent; null if there is none. */
  sentMs: number | null;
  currentMs: number;
  sumMs: number;
  sumOfSquares: number;
  minimumMs: number;
  maximumMs: number;
  successes: number;
  failures: number;
}

export class AppendStatistics {
  readonly sent = new AppendTraffic();
  readonly received = new AppendTraffic();
  readonly #clock: Clock;
  readonly #followers = new Map<bigint, Follower>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  countSent(messages: readonly raftpb.Message[]): void {
    for (const message of messages) {
      if (message.type !== MessageType.MsgApp) continue;
      const nowMs = this.#clock.monotonicMs();
      this.sent.add(sizeOf(message), nowMs);
      // An append that only carries the commit index gets no response.
      if (!message.reject) this.#follower(message.to).sentMs ??= nowMs;
    }
  }

  countReceived(messages: readonly raftpb.Message[]): void {
    for (const message of messages) {
      if (message.type === MessageType.MsgApp) {
        this.received.add(sizeOf(message), this.#clock.monotonicMs());
      } else if (message.type === MessageType.MsgAppResp) this.#onResponse(message.from);
    }
  }

  countUnreachable(id: bigint): void {
    const follower = this.#follower(id);
    follower.failures++;
    follower.sentMs = null;
  }

  forget(id: bigint): void {
    this.#followers.delete(id);
  }

  follower(id: bigint): FollowerStatistics | null {
    const follower = this.#followers.get(id);
    if (follower === undefined) return null;
    const { successes, failures, currentMs, minimumMs, maximumMs } = follower;
    const averageMs = successes === 0 ? 0 : follower.sumMs / successes;
    const variance = successes === 0 ? 0 : follower.sumOfSquares / successes - averageMs ** 2;
    return {
      successes,
      failures,
      currentMs,
      averageMs,
      minimumMs,
      maximumMs,
      standardDeviationMs: Math.sqrt(Math.max(0, variance)),
    };
  }

  #onResponse(id: bigint): void {
    const follower = this.#follower(id);
    if (follower.sentMs === null) return;
    const tookMs = this.#clock.monotonicMs() - follower.sentMs;
    follower.sentMs = null;
    follower.successes++;
    follower.currentMs = tookMs;
    follower.sumMs += tookMs;
    follower.sumOfSquares += tookMs ** 2;
    follower.minimumMs = Math.min(follower.minimumMs, tookMs);
    follower.maximumMs = Math.max(follower.maximumMs, tookMs);
  }

  #follower(id: bigint): Follower {
    let follower = this.#followers.get(id);
    if (follower === undefined) {
      follower = {
        sentMs: null,
        currentMs: 0,
        sumMs: 0,
        sumOfSquares: 0,
        minimumMs: Number.POSITIVE_INFINITY,
        maximumMs: 0,
        successes: 0,
        failures: 0,
      };
      this.#followers.set(id, follower);
    }
    return follower;
  }
}

function sizeOf({ entries }: raftpb.Message): number {
  let bytes = MESSAGE_BYTES;
  for (const { Data } of entries) bytes += Data?.length ?? 0;
  return bytes;
}

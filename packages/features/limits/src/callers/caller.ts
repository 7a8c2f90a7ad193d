/** The usage and the rate limiters of one caller on this member. */

import type { CallerUsage } from "@kvorum/feature-kit";
import { RATE_WINDOW_MS } from "../bounds.ts";
import { CALLER_LIMITS, type CallerLimit, type CallerRule, type Excess } from "../policy/policy.ts";
import { type Pacing, RateLimiter } from "./rate-limiter.ts";

/** A counter with a moving average of its rate. */
class Total {
  value = 0;
  perSecond = 0;
  #sampled = 0;

  get rounded(): number {
    return Math.round(this.perSecond * 10) / 10;
  }

  sample(elapsedMs: number): void {
    const current = ((this.value - this.#sampled) * 1000) / elapsedMs;
    this.perSecond += (current - this.perSecond) * (1 - Math.exp(-elapsedMs / RATE_WINDOW_MS));
    this.#sampled = this.value;
  }
}

/** Null for a rate that is unlimited. */
export type Limiters = Readonly<
  Record<"writes" | "reads" | "watches" | "bytes", RateLimiter | null>
>;

export class Caller {
  readonly kind: CallerUsage["kind"];
  readonly name: string;
  readonly requests = new Total();
  /** In the units of the limits. */
  readonly reads = new Total();
  readonly writes = new Total();
  readonly delayed = new Total();
  readonly receivedBytes = new Total();
  readonly sentBytes = new Total();
  watches = 0;
  /** The part of `watches` that belongs to waiting Lock and Campaign calls. */
  waitingLocks = 0;
  leases = 0;
  /** The requests that exceeded a limit, and the last such limit. */
  exceeded = 0;
  lastLimit: Excess["limit"] | null = null;
  /** The limit that last made a request wait. */
  delayedBy: Excess["limit"] | null = null;
  loggedMs = Number.NEGATIVE_INFINITY;
  /** The table no longer has this entry, so a stream that holds it must look the caller up again. */
  isEvicted = false;
  rule: CallerRule | undefined;
  limiters: Limiters = { writes: null, reads: null, watches: null, bytes: null };

  constructor(kind: CallerUsage["kind"], name: string) {
    this.kind = kind;
    this.name = name;
  }

  /** Requests that already wait finish under the previous rule. */
  setRule(rule: CallerRule | undefined, pacing: Pacing): void {
    const isUnchanged = CALLER_LIMITS.every((limit) => rule?.[limit] === this.rule?.[limit]);
    if (isUnchanged) return;
    this.rule = rule;
    const limiter = (limit: CallerLimit, burst?: number) =>
      rule === undefined || rule[limit] === Infinity
        ? null
        : new RateLimiter(pacing, this.excess(limit), rule[limit], burst);
    const maxWatches = rule?.["max-watches"];
    this.limiters = {
      writes: limiter("writes-per-second"),
      reads: limiter("reads-per-second"),
      // After a reconnect, a client reopens all of its watches together.
      watches: limiter("reads-per-second", maxWatches === Infinity ? undefined : maxWatches),
      bytes: limiter("read-bytes-per-second"),
    };
  }

  excess(limit: CallerLimit): Excess {
    return { limit, text: `${limit} for ${this.label} is ${this.rule?.[limit]}` };
  }

  get label(): string {
    return this.kind === "other" ? "other callers" : `${this.kind} ${JSON.stringify(this.name)}`;
  }

  /** Whether the entry can be evicted without lifting a limit or losing a current figure. */
  get isIdle(): boolean {
    const holdsNothing = this.watches === 0 && this.leases === 0 && this.requests.perSecond < 0.1;
    return holdsNothing && Object.values(this.limiters).every((one) => one?.isIdle !== false);
  }

  sample(elapsedMs: number): void {
    const { requests, reads, writes, delayed, receivedBytes, sentBytes } = this;
    for (const total of [requests, reads, writes, delayed, receivedBytes, sentBytes]) {
      total.sample(elapsedMs);
    }
    this.limiters.bytes?.sweep();
  }

  usage(): CallerUsage {
    const { kind, name, requests, receivedBytes, sentBytes, watches, leases } = this;
    return {
      kind,
      name,
      requestsPerSecond: requests.rounded,
      readsPerSecond: this.reads.rounded,
      writesPerSecond: this.writes.rounded,
      delayedPerSecond: this.delayed.rounded,
      receivedBytesPerSecond: Math.round(receivedBytes.perSecond),
      sentBytesPerSecond: Math.round(sentBytes.perSecond),
      requests: requests.value,
      receivedBytes: receivedBytes.value,
      sentBytes: sentBytes.value,
      watches,
      leases,
      delayed: this.delayed.value,
      delayedBy: this.delayedBy,
      exceeded: this.exceeded,
      lastLimit: this.lastLimit,
    };
  }
}

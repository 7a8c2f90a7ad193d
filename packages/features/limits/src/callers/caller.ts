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

  sample(elapsedMs: number): void {
    const current = ((this.value - this.#sampled) * 1000) / elapsedMs;
    this.perSecond += (current - this.perSecond) * (1 - Math.exp(-elapsedMs / RATE_WINDOW_MS));
    this.#sampled = this.value;
  }
}

export class Caller {
  readonly kind: CallerUsage["kind"];
  readonly name: string;
  readonly requests = new Total();
  readonly receivedBytes = new Total();
  readonly sentBytes = new Total();
  watches = 0;
  leases = 0;
  /** The requests that exceeded a limit, and the last such limit. */
  exceeded = 0;
  lastLimit: Excess["limit"] | null = null;
  loggedMs = Number.NEGATIVE_INFINITY;
  /** The table no longer has this entry, so a stream that holds it must look the caller up again. */
  isEvicted = false;
  rule: CallerRule | undefined;
  reads: RateLimiter | null = null;
  writes: RateLimiter | null = null;

  constructor(kind: CallerUsage["kind"], name: string) {
    this.kind = kind;
    this.name = name;
  }

  /** Requests that already wait finish under the previous rule. */
  setRule(rule: CallerRule | undefined, pacing: Pacing): void {
    const isUnchanged = CALLER_LIMITS.every((limit) => rule?.[limit] === this.rule?.[limit]);
    if (isUnchanged) return;
    this.rule = rule;
    this.reads = this.writes = null;
    if (rule === undefined) return;
    const rate = (limit: CallerLimit) => ({ perSecond: rule[limit], excess: this.excess(limit) });
    this.writes = new RateLimiter(pacing, rate("writes-per-second"));
    this.reads = new RateLimiter(pacing, rate("reads-per-second"), rate("read-bytes-per-second"));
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
    return holdsNothing && this.reads?.isIdle !== false && this.writes?.isIdle !== false;
  }

  sample(elapsedMs: number): void {
    this.requests.sample(elapsedMs);
    this.receivedBytes.sample(elapsedMs);
    this.sentBytes.sample(elapsedMs);
  }

  usage(): CallerUsage {
    const { kind, name, requests, receivedBytes, sentBytes, watches, leases } = this;
    return {
      kind,
      name,
      requestsPerSecond: Math.round(requests.perSecond * 10) / 10,
      receivedBytesPerSecond: Math.round(receivedBytes.perSecond),
      sentBytesPerSecond: Math.round(sentBytes.perSecond),
      requests: requests.value,
      receivedBytes: receivedBytes.value,
      sentBytes: sentBytes.value,
      watches,
      leases,
      exceeded: this.exceeded,
      lastLimit: this.lastLimit,
    };
  }
}

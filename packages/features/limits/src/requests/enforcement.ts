/** The state that all requests share: the policy, the callers and the quotas. */

import type { ExtensionHost } from "@kvorum/server/extension";
import { CALLER_LOG_INTERVAL_MS, LOG_LINES_PER_SECOND } from "../bounds.ts";
import type { Caller } from "../callers/caller.ts";
import { CallerTable } from "../callers/caller-table.ts";
import { LeaseOwners } from "../callers/lease-owners.ts";
import type { Pacing } from "../callers/rate-limiter.ts";
import { TokenBucket } from "../callers/token-bucket.ts";
import { createLimitMetrics, type LimitMetrics } from "../metrics.ts";
import { type Excess, NO_LIMITS, type Policy } from "../policy/policy.ts";
import { Quotas } from "../quotas/quotas.ts";

export class Enforcement {
  readonly host: ExtensionHost;
  readonly metrics: LimitMetrics;
  readonly callers: CallerTable;
  readonly leases: LeaseOwners = new LeaseOwners();
  readonly quotas: Quotas = new Quotas();
  /** Why the file on disk does not apply. */
  fileError: string | null = null;
  hasRules = false;
  #policy = NO_LIMITS;
  readonly #logLines: TokenBucket;

  constructor(host: ExtensionHost) {
    const pacing: Pacing = { clock: host.clock, timers: host.timers, waiters: 0, waitingBytes: 0 };
    this.host = host;
    this.callers = new CallerTable(pacing);
    this.metrics = createLimitMetrics(host.metrics, this.quotas.counters);
    this.metrics.waiting.readFrom(() => pacing.waiters);
    this.metrics.fileInvalid.readFrom(() => Number(this.fileError !== null));
    this.#logLines = new TokenBucket(LOG_LINES_PER_SECOND, host.clock.monotonicMs());
  }

  get policy(): Policy {
    return this.#policy;
  }

  set policy(policy: Policy) {
    this.#policy = policy;
    this.hasRules = policy.prefixes.size + policy.users.size + policy.addresses.size > 0;
    for (const warning of policy.warnings) {
      this.host.log.warn("a rule of the limits file may never apply", { warning });
    }
    this.callers.setPolicy(policy);
    this.quotas.counters.setRules(policy.prefixes);
  }

  get isEnforcing(): boolean {
    return this.#policy.mode === "enforce";
  }

  /** Counts and logs a request that exceeded a limit. */
  record(
    caller: Caller,
    { limit, text }: Excess,
    action: "delayed" | "rejected" | "allowed",
  ): void {
    if (action === "delayed") {
      caller.delayed.value++;
      caller.delayedBy = limit;
      this.metrics.delayed.child(limit).increment();
    } else {
      caller.exceeded++;
      caller.lastLimit = limit;
      this.metrics.exceeded.child(limit, action).increment();
    }
    const nowMs = this.host.clock.monotonicMs();
    if (nowMs - caller.loggedMs < CALLER_LOG_INTERVAL_MS) return;
    if (this.#logLines.waitMs(1, nowMs) > 0) return;
    this.#logLines.take(1, nowMs);
    caller.loggedMs = nowMs;
    this.host.log.warn("a request exceeded a limit", { caller: caller.label, limit: text, action });
  }
}

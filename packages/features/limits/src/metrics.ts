/** Callers are not labels, because anyone who can connect may read the metrics. */

import { bytesToUtf8, latin1ToBytes } from "@kvorum/base";
import { counter, createMetrics, gauge, type MetricsRegistry } from "@kvorum/telemetry";
import { CALLER_LIMITS, PREFIX_LIMITS } from "./policy/policy.ts";
import type { PrefixCounters } from "./quotas/prefix-counters.ts";

// biome-ignore format: one line per metric
const table = {
  exceeded: counter("kvorum_limit_exceeded_total", "Requests that exceeded a limit. They are rejected, or allowed in warn mode.", "limit", "action"),
  delayed: counter("kvorum_limit_delayed_total", "Requests that waited for a rate limit.", "limit"),
  waiting: gauge("kvorum_limit_waiting_requests", "Requests that are waiting for a rate limit."),
  quotaUse: gauge("kvorum_prefix_quota_used_ratio", "The larger of a prefix's shares of max-keys and max-bytes.", "prefix"),
  fileInvalid: gauge("kvorum_limits_file_invalid", "Whether the limits file is invalid, so that older limits apply."),
};

export type LimitMetrics = ReturnType<typeof createLimitMetrics>;

export function createLimitMetrics(registry: MetricsRegistry, counters: PrefixCounters) {
  const metrics = createMetrics(registry, table);
  // Start at zero, so that an alert on the rate sees the first rejection.
  for (const limit of [...PREFIX_LIMITS, ...CALLER_LIMITS]) {
    for (const action of ["rejected", "allowed"]) metrics.exceeded.child(limit, action);
  }
  registry.onScrape(() => {
    // A series outlives a prefix that was removed from the file.
    for (const { instrument } of metrics.quotaUse.children()) instrument.set(0);
    for (const { prefix, rule, keys, bytes } of counters.all()) {
      const ratio = Math.max(keys / (rule["max-keys"] || 1), bytes / (rule["max-bytes"] || 1));
      metrics.quotaUse.child(bytesToUtf8(latin1ToBytes(prefix))).set(ratio);
    }
  });
  return metrics;
}

/**
 * The proxy's `/metrics`, with the names and labels of etcd's proxy. HTTP/2 requests are not counted,
 * because they are tunneled without being parsed.
 */

import {
  counter,
  createMetrics,
  histogram,
  type Metrics,
  MetricsRegistry,
} from "@kvorum/telemetry";

/** Seconds: 0.5 ms to 2 s. */
const HANDLING_BOUNDS = Array.from({ length: 13 }, (_, i) => 0.0005 * 2 ** i);

const table = {
  requests: counter("etcd_proxy_requests_total", "Requests received.", "method"),
  handled: counter(
    "etcd_proxy_handled_total",
    "Requests that received a response from a member.",
    "method",
    "code",
  ),
  dropped: counter(
    "etcd_proxy_dropped_total",
    "Requests that were not forwarded.",
    "method",
    "proxying_error",
  ),
  durations: histogram(
    "etcd_proxy_handling_duration_seconds",
    "Time to the first byte of a member's response.",
    HANDLING_BOUNDS,
    "method",
  ),
};

export type ProxyMetrics = Metrics<typeof table>;

export function createProxyMetrics(registry = new MetricsRegistry()): ProxyMetrics {
  return createMetrics(registry, table);
}

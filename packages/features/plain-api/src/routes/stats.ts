/** /stats: the metrics behind the console's charts, as JSON. */

import { accessOf, jsonReply, jsonResponse, route, schema } from "@kvorum/feature-kit";
import type { ExtensionHost } from "@kvorum/server-core/extension";
import type { Gauge, Histogram } from "@kvorum/telemetry";

const REQUEST_DURATION = "etcd_server_request_duration_seconds";

const gauges = {
  keys: "etcd_debugging_mvcc_keys_total",
  watchers: "etcd_debugging_mvcc_watcher_total",
  dbSize: "etcd_mvcc_db_total_size_in_bytes",
  dbSizeInUse: "etcd_mvcc_db_total_size_in_use_in_bytes",
};

const number = { type: "number" };
const durations = schema.object({
  seconds: number,
  bounds: schema.array(number),
  counts: schema.array(schema.integer),
});

export const getStats = route({
  id: "getStats",
  method: "GET",
  path: "/stats",
  summary: "Report this member's request, disk and space counters",
  isEssential: true,
  query: {},
  responses: {
    200: jsonResponse(
      "Totals since startup. `counts` has one element for each upper bound in seconds, and one for longer durations. `timeMs` is monotonic",
      schema.object({
        timeMs: number,
        reads: durations,
        writes: durations,
        diskSyncs: durations,
        ...Object.fromEntries(Object.keys(gauges).map((field) => [field, schema.integer])),
      }),
    ),
  },
  audit: () => ({ verb: "read" }),
  async handle({ calls }) {
    await accessOf(calls);
    const { clock, metrics } = calls.host;
    const isRead = (labels: string): boolean => labels.includes('type="Range"');
    const values = Object.entries(gauges).map(([field, name]) => [
      field,
      (metrics.series(name)[0]!.instrument as Gauge).value,
    ]);
    return jsonReply(200, {
      timeMs: clock.monotonicMs(),
      reads: total(metrics, REQUEST_DURATION, isRead),
      writes: total(metrics, REQUEST_DURATION, (labels) => !isRead(labels)),
      diskSyncs: total(metrics, "etcd_disk_wal_fsync_duration_seconds", () => true),
      ...Object.fromEntries(values),
    });
  },
});

/** Adds up the selected series of a histogram family, which must have at least one series. */
function total(
  metrics: ExtensionHost["metrics"],
  name: string,
  isSelected: (labels: string) => boolean,
): object {
  const series = metrics.series(name) as readonly { labels: string; instrument: Histogram }[];
  const selected = series.filter(({ labels }) => isSelected(labels));
  const sum = (part: (histogram: Histogram) => number): number =>
    selected.reduce((result, { instrument }) => result + part(instrument), 0);
  const { bounds, counts } = series[0]!.instrument;
  return {
    seconds: sum((histogram) => histogram.sum),
    bounds: [...bounds],
    counts: Array.from(counts, (_, bucket) => sum((histogram) => histogram.counts[bucket]!)),
  };
}

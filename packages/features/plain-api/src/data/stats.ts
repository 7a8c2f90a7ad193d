/** Reads the metrics behind the console's charts. */

import type { ExtensionHost } from "@kvorum/server/extension";
import type { Gauge, Histogram } from "@kvorum/telemetry";

const REQUEST_DURATION = "etcd_server_request_duration_seconds";

export type Stats = ReturnType<typeof readStats>;

export function readStats({ clock, metrics, replica }: ExtensionHost) {
  const isRead = (labels: string): boolean => labels.includes('type="Range"');
  const gauge = (name: string): number => (metrics.series(name)[0]!.instrument as Gauge).value;
  return {
    timeMs: clock.monotonicMs(),
    reads: total(metrics, REQUEST_DURATION, isRead),
    writes: total(metrics, REQUEST_DURATION, (labels) => !isRead(labels)),
    diskSyncs: total(metrics, "etcd_disk_wal_fsync_duration_seconds", () => true),
    keys: replica.keysCount,
    watchers: gauge("etcd_debugging_mvcc_watcher_total"),
    dbSize: gauge("etcd_mvcc_db_total_size_in_bytes"),
    dbSizeInUse: gauge("etcd_mvcc_db_total_size_in_use_in_bytes"),
  };
}

/** Adds up the selected series of a histogram family, which must have at least one series. */
function total(
  metrics: ExtensionHost["metrics"],
  name: string,
  isSelected: (labels: string) => boolean,
) {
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

/**
 * The last hour of each member's figures. A member samples only itself, and publishes the samples in
 * its status section. Samples carry their age instead of a time, so that clocks need not agree.
 */

import { histogramQuantile } from "@kvorum/base/histogram-quantile";
import { type ExtensionHost, type MemberReport, SharedKey } from "@kvorum/server/extension";
import { HISTORY_INTERVAL_MS, HISTORY_SAMPLES } from "../limits.ts";
import { readStats, type Stats } from "./stats.ts";

// biome-ignore format: the order of a published row
export const SAMPLE_FIELDS = [
  "readsPerSecond", "writesPerSecond", "readP99Ms", "writeP99Ms", "diskSyncP99Ms", "dbSize",
] as const;

/** The age in seconds at the end of the interval, and then the SAMPLE_FIELDS. */
type Row = readonly [age: number, ...values: (number | null)[]];

/** Keeps an hour of rows within the size limit of a status section. */
const rounded = (value: number): number => Number(Number(value.toFixed(2)).toPrecision(3));

function valuesBetween(before: Stats, after: Stats): (number | null)[] {
  const seconds = Math.max(1, (after.timeMs - before.timeMs) / 1000);
  const difference = (name: "reads" | "writes" | "diskSyncs") => {
    const { bounds, counts } = after[name];
    const added = counts.map((count, bucket) => count - before[name].counts[bucket]!);
    const total = added.reduce((sum, count) => sum + count);
    const p99Ms = total === 0 ? null : rounded(1000 * histogramQuantile(0.99, bounds, added));
    return { perSecond: rounded(total / seconds), p99Ms };
  };
  const [reads, writes, syncs] = [
    difference("reads"),
    difference("writes"),
    difference("diskSyncs"),
  ];
  return [reads.perSecond, writes.perSecond, reads.p99Ms, writes.p99Ms, syncs.p99Ms, after.dbSize];
}

export class LocalHistory {
  readonly #samples: { timeMs: number; values: (number | null)[] }[] = [];
  /** The last two readings. */
  #readings: Stats[] = [];

  add(stats: Stats): void {
    const previous = this.#readings.at(-1);
    this.#readings = [previous ?? [], stats].flat();
    if (previous === undefined) return;
    this.#samples.push({ timeMs: stats.timeMs, values: valuesBetween(previous, stats) });
    if (this.#samples.length > HISTORY_SAMPLES) this.#samples.shift();
  }

  /** Returns the samples, oldest first, followed by one for the interval that ends `now`. */
  rows(now: Stats): Row[] {
    // A very short interval would be mostly noise.
    const start =
      this.#readings.findLast(({ timeMs }) => now.timeMs - timeMs >= HISTORY_INTERVAL_MS / 3) ??
      this.#readings[0] ??
      now;
    return [...this.#samples, { timeMs: now.timeMs, values: valuesBetween(start, now) }].map(
      ({ timeMs, values }) => [Math.round((now.timeMs - timeMs) / 1000), ...values],
    );
  }
}

/** Another release may publish a different section, or none. */
function rowsOf(report: MemberReport): Row[] {
  const section = report.state === "reported" ? report.status.sections["plain-api"] : null;
  const rows = (section as { history?: unknown } | null | undefined)?.history;
  const isRow = (row: unknown): row is Row =>
    Array.isArray(row) &&
    typeof row[0] === "number" &&
    row.every((value) => value === null || typeof value === "number");
  return Array.isArray(rows) ? rows.filter(isRow) : [];
}

/** Keeps the rows that each member last reported, so that they outlast its failure or restart. */
export class ClusterHistory {
  #known = new Map<bigint, readonly Row[]>();
  #updatedMs = 0;

  /** Returns each member's samples at common times, oldest first. */
  update(reports: readonly MemberReport[], nowMs: number) {
    const elapsed = (nowMs - this.#updatedMs) / 1000;
    const interval = HISTORY_INTERVAL_MS / 1000;
    const merged = (report: MemberReport): Row[] => {
      const reported = rowsOf(report);
      // The margin discards the earlier copy of the oldest reported row.
      const covered = reported.length === 0 ? 0 : reported[0]![0] + interval / 2;
      const earlier = (this.#known.get(report.member.ID) ?? [])
        .map(([age, ...values]): Row => [age + elapsed, ...values])
        .filter(([age]) => age >= covered);
      return [...earlier, ...reported].slice(-HISTORY_SAMPLES - 1);
    };
    this.#known = new Map(reports.map((report) => [report.member.ID, merged(report)]));
    this.#updatedMs = nowMs;
    return reports.map(({ member: { ID, name } }) => {
      const rows = this.#known.get(ID)!;
      const samples = Array.from({ length: HISTORY_SAMPLES + 1 }, (_, slot) => {
        const age = (HISTORY_SAMPLES - slot) * interval;
        const row = rows.find((one) => one[0] <= age);
        // Timers drift, so an interval can be slightly longer than planned.
        if (row === undefined || age - row[0] > 1.1 * interval) return null;
        return Object.fromEntries(SAMPLE_FIELDS.map((field, i) => [field, row[i + 1] ?? null]));
      });
      return { id: ID.toString(16), name, samples };
    });
  }
}

export const CLUSTER_HISTORY = new SharedKey<ClusterHistory>("stats history");

export function recordHistory(host: ExtensionHost): void {
  const history = new LocalHistory();
  host.provide(CLUSTER_HISTORY, new ClusterHistory());
  host.publishStatus(() => ({ history: history.rows(readStats(host)) }));
  let timer: { cancel(): void } | undefined;
  const sample = (): void => {
    if (host.stopping.aborted) return;
    timer = host.timers.after(HISTORY_INTERVAL_MS, sample);
    history.add(readStats(host));
  };
  void host.ready.then(() => {
    timer = host.timers.after(0, sample);
  });
  host.stopping.addEventListener("abort", () => timer?.cancel());
}

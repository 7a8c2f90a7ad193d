/** Reduces samples to rows of medians with their spread. Results are published as such rows. */

import type { Sample } from "../recorder.ts";
import type { Figure } from "../scenarios/scenario.ts";

/** One server's values of one figure. */
export interface Spread {
  readonly median: number;
  readonly min: number;
  readonly max: number;
  readonly rounds: number;
}

/** One figure of one case. */
export interface Row extends Pick<Figure, "unit" | "better"> {
  readonly case: string;
  readonly figure: string;
  /** Set if the case was measured separately from the published run. */
  readonly commit?: string;
  /** By server label. */
  readonly values: Readonly<Record<string, Spread>>;
}

export function toRows(samples: readonly Sample[]): Row[] {
  const groups = new Map<string, { name: string; first: Figure; values: Map<string, number[]> }>();
  for (const { case: name, server, figures } of samples) {
    for (const figure of figures) {
      const key = `${name}\0${figure.name}`;
      const group = groups.get(key) ?? { name, first: figure, values: new Map<string, number[]>() };
      groups.set(key, group);
      group.values.set(server, [...(group.values.get(server) ?? []), figure.value]);
    }
  }
  return [...groups.values()].map(({ name, first, values }) => ({
    case: name,
    figure: first.name,
    unit: first.unit,
    better: first.better,
    values: Object.fromEntries([...values].map(([server, all]) => [server, spreadOf(all)])),
  }));
}

function spreadOf(values: readonly number[]): Spread {
  const rounded = (value: number): number => Number(value.toPrecision(5));
  return {
    median: rounded(median(values)),
    min: rounded(Math.min(...values)),
    max: rounded(Math.max(...values)),
    rounds: values.length,
  };
}

/**
 * Returns the factor by which the median of `server` is better than that of `other`, or undefined
 * if a value is missing or the divisor is 0.
 */
export function advantage(row: Row, server: string, other: string): number | undefined {
  const [a, b] = row.better === "more" ? [server, other] : [other, server];
  const ratio = (row.values[a]?.median ?? Number.NaN) / (row.values[b]?.median ?? Number.NaN);
  return Number.isFinite(ratio) ? ratio : undefined;
}

export function median(values: readonly number[]): number {
  const sorted = values.toSorted((a, b) => a - b);
  const middle = sorted.length >> 1;
  return sorted.length % 2 === 1 ? sorted[middle]! : (sorted[middle - 1]! + sorted[middle]!) / 2;
}

/** Formats a number. Values of 1 or more get at least three significant digits. */
export function formatValue(value: number | undefined): string {
  if (value === undefined) return "-";
  if (value >= 100 || Number.isInteger(value)) return Math.round(value).toLocaleString("en-US");
  return value.toFixed(value >= 10 ? 1 : 2);
}

export function withUnit(row: Row, server: string): string {
  return `${formatValue(row.values[server]?.median)}${row.unit === "/s" ? "" : " "}${row.unit}`;
}

/** Formats a median and, if there were several rounds, their range: "12.5 ms (11.0–14.2)". */
export function withSpread(row: Row, server: string, { hasUnit = true } = {}): string {
  const spread = row.values[server];
  if (spread === undefined) return "-";
  const middle = hasUnit ? withUnit(row, server) : formatValue(spread.median);
  if (spread.rounds === 1) return middle;
  return `${middle} (${formatValue(spread.min)}–${formatValue(spread.max)})`;
}

/** Compares Kvorum with etcd in words, such as "3.2× faster", unless their ranges overlap. */
export function verdict(row: Row): string {
  const ratio = advantage(row, "kvorum", "etcd");
  if (ratio === undefined) return "-";
  const { kvorum, etcd } = row.values;
  if (kvorum!.min <= etcd!.max && etcd!.min <= kvorum!.max) return "within noise";
  const factor = Math.max(ratio, 1 / ratio);
  if (factor < 1.05) return "about equal";
  const isSpeed = row.better === "more" || row.unit === "ms";
  const [better, worse] = isSpeed ? ["faster", "slower"] : ["less", "more"];
  return `${factor.toFixed(factor < 10 ? 1 : 0)}× ${ratio > 1 ? better : worse}`;
}

/**
 * Converts measurements of all kinds to rows of medians. Results are stored and rendered as such
 * rows.
 */

import type { CatchUpMeasurement } from "../cluster-comparison.ts";
import type { Measurement, MemoryMeasurement } from "../comparison.ts";
import type { ScenarioMeasurement } from "../scenarios/compare-scenarios.ts";
import type { Figure } from "../scenarios/scenario.ts";

export interface Measurements {
  readonly loads?: readonly Measurement[];
  readonly memory?: readonly MemoryMeasurement[];
  readonly catchUps?: readonly CatchUpMeasurement[];
  readonly scenarios?: readonly ScenarioMeasurement[];
}

/** One figure of one case. */
export interface Row extends Pick<Figure, "unit" | "better"> {
  readonly case: string;
  readonly figure: string;
  /** The median of the rounds, by server label. */
  readonly values: Readonly<Record<string, number>>;
}

/** The figure that identifies a load case. */
export const THROUGHPUT = "throughput";

export function toRows(input: Measurements): Row[] {
  const { loads = [], memory = [], catchUps = [], scenarios = [] } = input;
  const samples = [
    ...loads.map((one) => ({ ...one, name: one.caseName, figures: loadFigures(one) })),
    ...memory.map((one) => ({ ...one, name: "memory", figures: memoryFigures(one) })),
    ...catchUps.map((one) => ({ ...one, name: one.caseName, figures: catchUpFigures(one) })),
    ...scenarios.map((one) => ({ ...one, name: one.scenario })),
  ];
  const groups = new Map<string, { name: string; first: Figure; values: Map<string, number[]> }>();
  for (const { name, server, figures } of samples) {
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
    values: Object.fromEntries(
      [...values].map(([server, all]) => [server, Number(median(all).toPrecision(5))]),
    ),
  }));
}

/**
 * Returns the factor by which `server` is better than `other`, or undefined if a value is missing
 * or the divisor is 0.
 */
export function advantage(row: Row, server: string, other: string): number | undefined {
  const [a, b] = row.better === "more" ? [server, other] : [other, server];
  const ratio = (row.values[a] ?? Number.NaN) / (row.values[b] ?? Number.NaN);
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

function rate(name: string, value: number): Figure {
  return { name, value, unit: "/s", better: "more" };
}

function cost(name: string, value: number, unit: Figure["unit"]): Figure {
  return { name, value, unit, better: "less" };
}

function loadFigures({ load, serverCpuUs }: Measurement): Figure[] {
  return [
    rate(THROUGHPUT, load.perSecond),
    cost("p50", load.p50Us / 1000, "ms"),
    cost("p99", load.p99Us / 1000, "ms"),
    cost("max", load.maxUs / 1000, "ms"),
    cost("CPU", serverCpuUs, "µs"),
  ];
}

function memoryFigures(one: MemoryMeasurement): Figure[] {
  return [
    rate(`writing ${formatValue(one.keysCount)} keys`, one.fillPerSecond),
    cost("filled, resident", one.filled.residentBytes / 1e6, "MB"),
    cost("filled, anonymous", one.filled.anonymousBytes / 1e6, "MB"),
    cost("restarted, resident", one.restarted.residentBytes / 1e6, "MB"),
    cost("restarted, anonymous", one.restarted.anonymousBytes / 1e6, "MB"),
    cost("start to healthy", one.startMs, "ms"),
  ];
}

function catchUpFigures(one: CatchUpMeasurement): Figure[] {
  return [
    cost("catch-up", one.elapsedMs, "ms"),
    rate(`writing ${formatValue(one.entries)} entries`, one.writesPerSecond),
  ];
}

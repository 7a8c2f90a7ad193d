/** Compares the outcomes of the first build with those of the others. */

import { METRICS, type Metric, type Outcomes } from "./application.ts";

/** The differences that one election's random timeout causes. */
const TOLERANCE: Partial<Record<Metric, number>> = { "failed calls": 3, "silent watch seconds": 2 };

/** Names each result of the first build that is worse than the same result of another. */
export function worseResults(builds: readonly Outcomes[], labels: readonly string[]): string[] {
  return [...builds[0]!].flatMap(([client, { counts }]) =>
    METRICS.flatMap((metric) =>
      labels
        .filter(
          (_, index) =>
            counts[metric] > builds[index]!.get(client)!.counts[metric] + (TOLERANCE[metric] ?? 0),
        )
        .map((label) => `${client}: more ${metric} than on ${label}`),
    ),
  );
}

/** Formats a row for each client. Each field lists the builds' counts, or is a dash if all are 0. */
export function formatTable(title: string, builds: readonly Outcomes[]): string {
  const rows = [...builds[0]!.keys()].map((client) => [
    client,
    ...METRICS.map((metric) => {
      const counts = builds.map((outcomes) => outcomes.get(client)!.counts[metric]);
      return counts.some((count) => count > 0) ? counts.join("/") : "-";
    }),
  ]);
  rows.unshift([title, ...METRICS]);
  const widthOf = (column: number) => Math.max(...rows.map((row) => row[column]!.length));
  return rows
    .map((row) =>
      row
        .map((field, column) => field.padEnd(widthOf(column)))
        .join("  ")
        .trimEnd(),
    )
    .join("\n");
}

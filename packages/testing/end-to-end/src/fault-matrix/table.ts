/** Formats the outcomes of a cell on one or more builds. */

import { METRICS, type Outcomes } from "./application.ts";

/**
 * Formats a row for each client. Each field lists the builds' counts, or is a dash if all are 0.
 * @param builds - null for a build whose run failed.
 */
export function formatTable(title: string, builds: readonly (Outcomes | null)[]): string {
  const rows = [...(builds.find(Boolean)?.keys() ?? [])].map((client) => [
    client,
    ...METRICS.map((metric) => {
      const counts = builds.map((outcomes) => outcomes?.get(client)?.counts[metric] ?? "?");
      return counts.some((count) => count !== 0) ? counts.join("/") : "-";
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

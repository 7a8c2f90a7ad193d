/** Renders rows as Markdown tables that are also readable in a terminal. */

import { advantage, type Row, withSpread } from "./rows.ts";

/**
 * Ratios compare the first server with each of the others. A ratio above 1 means that the first
 * server is better.
 */
export function renderTable(rows: readonly Row[], servers: readonly string[]): string {
  const [first = "", ...others] = servers;
  const lines = rows.map((row) => [
    row.case,
    `${row.figure}, ${row.unit}`,
    ...servers.map((server) => withSpread(row, server, { hasUnit: false })),
    ...others.map((other) => advantage(row, first, other)?.toFixed(2) ?? "-"),
  ]);
  return table(["Case", "Figure", ...servers, ...others.map((other) => `vs. ${other}`)], lines, 2);
}

/** The first `textColumns` columns are aligned left, and the others right. */
export function table(
  header: readonly string[],
  rows: readonly (readonly string[])[],
  textColumns: number,
): string {
  const widths = header.map((name, i) =>
    Math.max(name.length, ...rows.map((row) => row[i]!.length)),
  );
  const pad = (cell: string, i: number): string =>
    i < textColumns ? cell.padEnd(widths[i]!) : cell.padStart(widths[i]!);
  const line = (cells: readonly string[]): string => `| ${cells.map(pad).join(" | ")} |`;
  const rules = widths.map((width, i) => "-".repeat(width + 1) + (i < textColumns ? "-" : ":"));
  return [line(header), `|${rules.join("|")}|`, ...rows.map(line)].join("\n");
}

/** Renders rows as Markdown tables that are also readable in a terminal. */

import { advantage, formatValue, type Row, THROUGHPUT } from "./rows.ts";

/** `run` is the label of the run that measured the row. */
export type LabelledRow = Row & { readonly run?: string };

/**
 * Ratios compare the first server with each of the others. A ratio above 1 means that the first
 * server is better.
 */
export function renderTables(rows: readonly LabelledRow[], servers: readonly string[]): string {
  const loads = rows.filter((row) => row.figure === THROUGHPUT);
  const others = rows.filter((row) => !loads.some((load) => load.case === row.case));
  const tables = [];
  if (loads.length > 0) tables.push(loadTable(loads, rows, servers));
  if (others.length > 0) {
    const { header, cells } = comparison(others, servers, "");
    const lines = others.map((row) => [row.case, `${row.figure}, ${row.unit}`, ...cells(row)]);
    tables.push(table(["Case", "Figure", ...header], lines, 2));
  }
  return tables.join("\n\n");
}

function loadTable(
  loads: readonly LabelledRow[],
  rows: readonly Row[],
  servers: readonly string[],
): string {
  const details = ["p50, ms", "p99, ms", "max, ms", "CPU, µs"];
  const { header, cells, present } = comparison(loads, servers, ", /s");
  const lines = loads.map((load) => [
    load.case,
    ...cells(load),
    ...details.map((name) => {
      const row = rows.find(
        (one) => one.case === load.case && `${one.figure}, ${one.unit}` === name,
      );
      const measured = present.filter((server) => server in load.values);
      return measured.map((server) => formatValue(row?.values[server])).join(" / ");
    }),
  ]);
  return table(["Case", ...header, ...details], lines, 1);
}

/** The columns with each server's value, the ratios and the run. Omits servers without any value. */
function comparison(rows: readonly LabelledRow[], servers: readonly string[], suffix: string) {
  const present = servers.filter((server) => rows.some((row) => server in row.values));
  const [first = "", ...others] = present;
  const hasRuns = rows.some((row) => row.run !== undefined);
  return {
    present,
    header: [
      ...present.map((server) => server + suffix),
      ...others.map((other) => `vs. ${other}`),
      ...(hasRuns ? ["Run"] : []),
    ],
    cells: (row: LabelledRow): string[] => [
      ...present.map((server) => formatValue(row.values[server])),
      ...others.map((other) => advantage(row, first, other)?.toFixed(2) ?? "-"),
      ...(hasRuns ? [row.run ?? "-"] : []),
    ],
  };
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

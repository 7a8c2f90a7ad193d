/** Finds the figures in which Kvorum is worse than the previous release. */

import { type Row, withSpread } from "./rows.ts";

const TOLERANCE = 0.1;

/** Returns the rows whose median is more than 10 % worse than that of the previous release. */
export function regressions(rows: readonly Row[]): Row[] {
  return rows.filter(({ better, values: { kvorum, previous } }) => {
    if (kvorum === undefined || previous === undefined) return false;
    const loss = (kvorum.median - previous.median) * (better === "less" ? 1 : -1);
    return loss > TOLERANCE * previous.median;
  });
}

export function describeRegressions(rows: readonly Row[]): string {
  const lines = regressions(rows).map((row) => {
    const [kvorum, previous] = [row.values["kvorum"]!, row.values["previous"]!];
    const overlaps = kvorum.min <= previous.max && previous.min <= kvorum.max;
    const values = `${withSpread(row, "kvorum")}, previously ${withSpread(row, "previous")}`;
    return `\n  ${row.case}: ${row.figure}: ${values}${overlaps ? "; the ranges overlap" : ""}`;
  });
  return `More than 10 % worse than previous:${lines.join("") || " nothing"}`;
}

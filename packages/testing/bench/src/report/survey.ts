/** Summarizes the survey with one line per case. `survey/suite.ts` defines the four figures of a case. */

import { advantage, formatValue, type Row } from "./rows.ts";
import { table } from "./tables.ts";

/** A case is superlinear if its CPU time per unit grows by more than this factor at ten times the size. */
const SUPERLINEAR = 1.5;
/** Below this CPU time, one garbage collection can look like growth. */
const NOISE_MS = 100;

export const isSurveyRow = (row: Pick<Row, "case">): boolean => row.case.startsWith("survey ");

function linesOf(rows: readonly Row[], server: string) {
  const cases = Map.groupBy(rows.filter(isSurveyRow), ({ figure }) => figure.split("; ")[0]!);
  return [...cases].map(([name, group]) => {
    const [cpu, usual, wall, memory] = group as [Row, Row, Row, Row];
    const cpuMs = cpu.values[server]?.median ?? Number.NaN;
    const growth = cpuMs / (usual.values[server]?.median ?? Number.NaN);
    const isSuperlinear = growth > SUPERLINEAR && cpuMs > NOISE_MS;
    return {
      name,
      cpu,
      wall,
      memory,
      growth,
      isSuperlinear,
      ratio: advantage(cpu, server, "etcd"),
    };
  });
}

/** The server `etcd` stands for each case's peer. Ratios above 1 mean that the first server is better. */
export function renderSurvey(rows: readonly Row[], servers: readonly string[]): string {
  const [first = "", ...others] = servers;
  const titles = others.map((other) => (other === "etcd" ? "peer" : other));
  const lines = linesOf(rows, first).map(({ name, cpu, wall, memory, growth, isSuperlinear }) => [
    name,
    formatValue(cpu.values[first]?.median),
    ...others.flatMap((other) =>
      [cpu, wall].map((row) => advantage(row, first, other)?.toFixed(2) ?? "-"),
    ),
    `${isSuperlinear ? "superlinear: " : ""}${Number.isFinite(growth) ? growth.toFixed(2) : "-"}`,
    servers.map((server) => Math.round(memory.values[server]?.median ?? 0) || "-").join(" / "),
  ]);
  const ratios = titles.flatMap((title) => [`CPU vs. ${title}`, `Wall vs. ${title}`]);
  return table(
    ["Case", "CPU, ms", ...ratios, "Growth", `MB, ${[first, ...titles].join(" / ")}`],
    lines,
    1,
  );
}

/** Counts the cases by their CPU ratio to the peer, and names the worst loss. */
export function summarizeSurvey(rows: readonly Row[]): string {
  const compared = linesOf(rows, "kvorum")
    .flatMap(({ name, ratio }) => (ratio === undefined ? [] : [{ name, ratio }]))
    .sort((a, b) => a.ratio - b.ratio);
  const [worst] = compared;
  if (worst === undefined) return "No case of the survey has been compared with a peer.";
  const count = (from: number, to: number) =>
    compared.filter(({ ratio }) => ratio >= from && ratio < to).length;
  const counts = `Of ${compared.length} cases with a peer, Kvorum is at least 2× as efficient in CPU time in ${count(2, Infinity)}, between 1× and 2× in ${count(1, 2)}, and below 1× in ${count(0, 1)}.`;
  if (worst.ratio >= 1) return counts;
  return `${counts}\nThe worst loss is \`${worst.name}\`, which takes ${(1 / worst.ratio).toFixed(1)}× the peer's CPU time.`;
}

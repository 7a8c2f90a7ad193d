/** Generates the published results, charts, and the marked regions of docs/reference/benchmarks.md and the README. */

import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { repositoryRoot } from "@kvorum/testkit";
import { DEFAULT_CASES, DISK_CASES, SURVEY_CASES } from "../case-selection.ts";
import { completeCases } from "../recorder.ts";
import type { RunFile } from "../run-file.ts";
import { MEMBER_COUNTS } from "../scenarios/member-counts.ts";
import { renderChart } from "./chart.ts";
import { type Highlight, highlights, readmeHighlights } from "./highlights.ts";
import { formatValue, type Row, toRows, verdict, withSpread } from "./rows.ts";
import type { Setup } from "./setup.ts";
import { renderSurvey, summarizeSurvey } from "./survey.ts";
import { renderTable, table } from "./tables.ts";

const RESULTS = "packages/testing/bench/results.json";
const DISK_RESULTS = "packages/testing/bench/disk-results.json";
const SURVEY_RESULTS = "packages/testing/bench/survey-results.json";
const SURVEY_PAGE = "packages/testing/bench/benchmark-survey.md";
const DISKS_PAGE = "packages/testing/bench/benchmark-disks.md";
const PAGE = "docs/reference/benchmarks.md";
const SERVERS = ["kvorum", "etcd"];

export interface Results extends Setup {
  readonly rows: readonly Row[];
}

/** Returns what is published of a run: Kvorum's and etcd's figures in those of `cases` that are complete. */
export function resultsOf(
  { setup, progress }: RunFile,
  cases: readonly string[] = DEFAULT_CASES,
): Results {
  const complete = completeCases(progress, "previous");
  const samples = cases
    .filter((name) => complete.includes(name))
    .flatMap((name) =>
      progress.samples.filter((one) => one.case === name && SERVERS.includes(one.server)),
    );
  return { ...setup, rows: toRows(samples) };
}

/** Returns `published` with the cases that `later` has measured added or replaced. */
export function withCases(published: Results, later: Results): Results {
  const kept = published.rows.filter((row) => !later.rows.some((one) => one.case === row.case));
  const added = later.rows.map((row) => ({ ...row, commit: later.commit }));
  return { ...published, rows: [...kept, ...added] };
}

export function readResults(path: string = RESULTS): Results {
  return JSON.parse(read(path)) as Results;
}

/** The results that are published separately. A missing field keeps the stored results. */
interface SeparateResults {
  readonly disks?: Results;
  readonly survey?: Results;
}

/** Replaces all published figures. Returns the paths written. */
export function publish(results: Results, separate: SeparateResults = {}): string[] {
  const files = generateFiles(results, separate);
  for (const [path, content] of files) writeFileSync(join(repositoryRoot, path), content);
  return [...files.keys()];
}

/** Returns the contents of the generated files by path. */
export function generateFiles(
  results: Results,
  { disks = readResults(DISK_RESULTS), survey = readResults(SURVEY_RESULTS) }: SeparateResults = {},
): Map<string, string> {
  const { rows, host } = results;
  const all = Object.values(highlights).flat();
  const chart = (name: Highlight["chart"], title: string, better: string): string =>
    renderChart({
      title,
      subtitle: `${better} is better. Medians on ${host.split(" of ")[0]} shared with the client. Each pair has its own scale.`,
      pairs: measured(all, rows).filter((one) => one.chart === name),
    });
  const summaries = Object.entries(highlights).map(([name, list]) => [name, summary(list, rows)]);
  const page = fillRegions(PAGE, read(PAGE), {
    run: describeRun(results),
    ...Object.fromEntries(summaries),
  });
  const versions = `Measured at commit ${results.commit} on Node.js ${results.node}, with Go etcd ${results.etcd}.`;
  return new Map([
    [RESULTS, formatResults(results)],
    [DISK_RESULTS, formatResults(disks)],
    [SURVEY_RESULTS, formatResults(survey)],
    [
      SURVEY_PAGE,
      fillRegions(SURVEY_PAGE, read(SURVEY_PAGE), {
        results: `${describeRun(survey, SURVEY_CASES)}\n\n${renderSurvey(survey.rows, SERVERS)}`,
      }),
    ],
    [PAGE, page],
    [DISKS_PAGE, fillRegions(DISKS_PAGE, read(DISKS_PAGE), { results: diskTables(disks) })],
    [
      "README.md",
      fillRegions("README.md", read("README.md"), {
        survey: summarizeSurvey(survey.rows),
        benchmarks: `${summary(readmeHighlights, rows)}\n\n${[versions, ...separateCases(rows.filter(isInReadme))].join("\n")}`,
      }),
    ],
    ["packages/testing/bench/benchmark-results.md", allResults(results)],
    ["docs/images/benchmark-throughput.svg", chart("throughput", "Throughput", "Higher")],
    ["docs/images/benchmark-costs.svg", chart("costs", "Time, CPU and memory", "Lower")],
  ]);
}

function read(path: string): string {
  return readFileSync(join(repositoryRoot, path), "utf8");
}

/** Formats JSON with one row per line, so that diffs are readable. */
function formatResults({ rows, ...setup }: Results): string {
  const lines = rows.map((row) => `  ${JSON.stringify(row)}`).join(",\n");
  return `${JSON.stringify(setup).slice(0, -1)},"rows":[\n${lines}\n]}\n`;
}

function describeRun(
  { rows, date, commit, node, etcd, host, command }: Results,
  cases: readonly string[] = DEFAULT_CASES,
): string {
  if (rows.length === 0) return "No run has been published yet.";
  const rounds = Math.max(...rows.map((row) => row.values["kvorum"]?.rounds ?? 0));
  const missing = cases.filter((name) => !rows.some((row) => row.case === name));
  return [
    `Measured with \`${command}\` on ${date}: commit ${commit} on Node.js ${node}, and Go etcd ${etcd}.`,
    `Host: ${host}. Figures are medians of up to ${rounds} rounds, with the minimum and maximum in parentheses.`,
    ...separateCases(rows),
    ...(missing.length === 0 ? [] : [`Not measured: ${missing.join("; ")}.`]),
  ].join("\n");
}

const isInReadme = (row: Row): boolean => readmeHighlights.some((one) => one.case === row.case);

function separateCases(rows: readonly Row[]): string[] {
  const lines = rows
    .filter((row) => row.commit !== undefined)
    .map((row) => `The case \`${row.case}\` was measured separately, at commit ${row.commit}.`);
  return [...new Set(lines)];
}

function allResults(results: Results): string {
  return `# Benchmark results

<!-- Generated by npm run bench. Do not edit. -->

${describeRun(results)}

A figure without a range was measured once. A ratio above 1 means that Kvorum is better.
[Benchmarks](../../../docs/reference/benchmarks.md) has the summary and the method, and the
[benchmark package](README.md) describes each case.

${renderTable(results.rows, SERVERS)}

## Cluster size

Puts and linearizable reads go to the leader, without TLS, after a warm-up. Throughput and CPU time are for 1,000
concurrent requests, and latency is one client's median. All members share one host, so throughput falls faster with
the cluster's size than it would on separate hosts.

${membersTable(results.rows)}
`;
}

/** Omits the details of background work, which the JSON file has. */
function diskTables(disks: Results): string {
  const omitted = /longest|^\D.*(p50|writes$|flushes|written)/;
  const rows = disks.rows.filter(({ figure }) => !omitted.test(figure));
  const names = [...new Set(rows.map(({ figure }) => figure))];
  const cell = (name: string, figure: string): string => {
    const row = findRow(rows, name, figure);
    return SERVERS.map((server) => formatValue(row?.values[server]?.median)).join(" / ");
  };
  const everyday = DISK_CASES.filter((name) => findRow(rows, name, "20/s, flushes") !== undefined);
  const lines = names
    .filter((figure) => /^\d/.test(figure))
    .map((figure) => [
      `${figure}, ${rows.find((row) => row.figure === figure)!.unit}`,
      ...everyday.map((name) => cell(name, figure)),
    ]);
  const others = rows.filter((row) => !everyday.includes(row.case));
  return [
    describeRun(disks, DISK_CASES),
    table(["Kvorum / Go etcd", ...everyday], lines, 1),
    ...(others.length === 0 ? [] : [renderTable(others, SERVERS)]),
  ].join("\n\n");
}

function findRow(rows: readonly Row[], name: string, figure: string): Row | undefined {
  return rows.find((row) => row.case === name && row.figure === figure);
}

/** Adds each highlight's row, and omits highlights that were not measured. */
function measured(list: readonly Highlight[], rows: readonly Row[]): (Highlight & { row: Row })[] {
  return list.flatMap((highlight) => {
    const row = findRow(rows, highlight.case, highlight.figure);
    return row === undefined ? [] : [{ ...highlight, row }];
  });
}

function summary(list: readonly Highlight[], rows: readonly Row[]): string {
  const lines = measured(list, rows).map(({ title, detail, row }) => [
    `${title}: ${detail}`,
    ...SERVERS.map((server) => withSpread(row, server)),
    verdict(row),
  ]);
  return table(["Figure", "Kvorum", "Go etcd", "Comparison"], lines, 1);
}

function membersTable(rows: readonly Row[]): string {
  const columns = ["put", "range"].flatMap((operation) =>
    ["throughput", "p50 of one client", "CPU"].map((figure) => `${operation}, ${figure}`),
  );
  const lines = SERVERS.flatMap((server) =>
    MEMBER_COUNTS.map((size) => [
      `${server === "kvorum" ? "Kvorum" : "Go"}, ${size}`,
      ...columns.map((figure) => {
        const row = findRow(rows, `members ${size}`, figure);
        return row === undefined ? "-" : withSpread(row, server, { hasUnit: false });
      }),
    ]),
  );
  const costs = ["Latency, ms", "CPU, µs"];
  return table(["Members", "Puts/s", ...costs, "Reads/s", ...costs], lines, 1);
}

/** Replaces the text between `<!-- generated: NAME -->` and `<!-- end -->` for each name. */
export function fillRegions(
  path: string,
  text: string,
  regions: Readonly<Record<string, string>>,
): string {
  for (const [name, content] of Object.entries(regions)) {
    const marker = `<!-- generated: ${name} -->`;
    const start = text.indexOf(marker);
    const end = text.indexOf("<!-- end -->", start);
    if (start < 0 || end < 0) throw new Error(`${path} has no region "${name}"`);
    text = `${text.slice(0, start)}${marker}\n\n${content}\n\n${text.slice(end)}`;
  }
  return text;
}

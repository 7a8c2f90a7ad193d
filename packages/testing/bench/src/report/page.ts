/** Generates the marked regions of docs/benchmarks.md and its charts from the stored runs. */

import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { repositoryRoot } from "@kvorum/testkit";
import { allCaseNames } from "../case-selection.ts";
import { type ChartPair, renderChart, verdict, withUnit } from "./chart.ts";
import { formatValue, THROUGHPUT } from "./rows.ts";
import { formatRuns, mergeRun, type Run } from "./runs.ts";
import { type LabelledRow, renderTables, table } from "./tables.ts";

const RESULTS = "packages/testing/bench/results.json";
const PAGE = "docs/benchmarks.md";

type Highlight = readonly [title: string, detail: string, caseName: string, figure: string];

const rates: readonly Highlight[] = [
  ["Reads", "linearizable, 1,000 in flight", "range 100x10", THROUGHPUT],
  ["Writes", "fsynced, 1,000 in flight", "put 100x10", THROUGHPUT],
  ["Replicated writes", "three members on one host", "cluster put 100x10 leader", THROUGHPUT],
  ["Paged lists", "100 of 20,000 keys, with the count", "page of 20000 keys", THROUGHPUT],
  ["Watch events", "1,000 watchers of one prefix", "watch 100x10", THROUGHPUT],
];

const costs: readonly Highlight[] = [
  ["Failover", "leader killed, until the next write", "failover", "next acknowledged write"],
  ["Write latency", "p99, 1,000 in flight", "put 100x10", "p99"],
  ["Write latency, one client", "median, three members", "cluster put 1x1 leader", "p50"],
  ["Memory", "resident, after a restart", "memory", "restarted, resident"],
  ["Backup", "snapshot save of 400 MB", "backup", "snapshot save"],
  ["Follower catch-up", "from a snapshot", "cluster catch-up by snapshot", "catch-up"],
  ["etcdctl get", "including process startup", "start", "etcdctl get"],
];

/** The single-member cases from which the core count is estimated. */
const SCALED_CASES = ["range 100x10", "range 1000x1", "put 100x10", "put 1000x1"];

export function readRuns(): Run[] {
  return JSON.parse(readFileSync(join(repositoryRoot, RESULTS), "utf8")) as Run[];
}

/** Merges `added` into the stored runs and rewrites the page and charts. Returns the paths written. */
export function publish(added: Run | null): string[] {
  const runs = added === null ? readRuns() : mergeRun(readRuns(), added);
  const files = new Map([[RESULTS, formatRuns(runs)], ...generateFiles(runs)]);
  for (const [path, content] of files) {
    mkdirSync(dirname(join(repositoryRoot, path)), { recursive: true });
    writeFileSync(join(repositoryRoot, path), content);
  }
  return [...files.keys()];
}

/** Returns the page and the charts by path. */
export function generateFiles(runs: readonly Run[]): Map<string, string> {
  const order = allCaseNames();
  const labelOf = (i: number): string => String(i + 1);
  const rows = runs
    .flatMap((run, i) => run.rows.map((row) => ({ ...row, run: labelOf(i) })))
    .sort((a, b) => order.indexOf(a.case) - order.indexOf(b.case));
  const servers = new Set(["kvorum", "etcd", ...rows.flatMap((row) => Object.keys(row.values))]);
  const summary = pairsOf([...rates, ...costs], rows).map(({ title, detail, row }) => [
    `${title}: ${detail}`,
    withUnit(row, "kvorum"),
    withUnit(row, "etcd"),
    verdict(row),
    row.run!,
  ]);
  const methods = runs.map((run, i) => [
    labelOf(i),
    run.date,
    `${run.commit}, Node.js ${run.node}`,
    run.compared,
    run.host,
    `\`${run.command}\``,
  ]);
  const page = fillRegions(readFileSync(join(repositoryRoot, PAGE), "utf8"), {
    summary: table(["Figure", "Kvorum", "Go etcd", "Kvorum is", "Run"], summary, 1),
    cores: coresTable(rows),
    runs: table(["Run", "Date", "Kvorum", "Compared with", "Host", "Command"], methods, 6),
    results: renderTables(rows, [...servers]),
  });
  const chart = (title: string, better: string, highlights: readonly Highlight[]): string => {
    const pairs = pairsOf(highlights, rows);
    const hosts = new Set(pairs.map(({ row }) => runs[Number(row.run) - 1]!.host.split(" of ")[0]));
    const subtitle = `${better} is better. Measured on ${[...hosts].join(" and ")} shared with the client. Each pair has its own scale.`;
    return renderChart({ title, subtitle, pairs });
  };
  return new Map([
    [PAGE, page],
    ["docs/images/benchmark-throughput.svg", chart("Throughput", "Higher", rates)],
    ["docs/images/benchmark-costs.svg", chart("Time and memory", "Lower", costs)],
  ]);
}

/** Returns the pairs of bars for a chart. Skips figures that were not measured for both servers. */
function pairsOf(
  highlights: readonly Highlight[],
  rows: readonly LabelledRow[],
): (ChartPair & { readonly row: LabelledRow })[] {
  return highlights.flatMap(([title, detail, name, figure]) => {
    const row = rows.find((one) => one.case === name && one.figure === figure);
    return row !== undefined && "kvorum" in row.values && "etcd" in row.values
      ? [{ title, detail, row }]
      : [];
  });
}

/**
 * Estimates how many cores Go etcd would need to match Kvorum's throughput, assuming constant CPU
 * time per request.
 */
function coresTable(rows: readonly LabelledRow[]): string {
  const lines = SCALED_CASES.flatMap((name) => {
    const of = (figure: string) => rows.find((row) => row.case === name && row.figure === figure);
    const perSecond = of(THROUGHPUT)?.values["kvorum"];
    const { kvorum, etcd } = of("CPU")?.values ?? {};
    if (perSecond === undefined || etcd === undefined) return [];
    const cores = Math.ceil((perSecond * etcd) / 1e6);
    return [[name, ...[perSecond, kvorum, etcd, cores].map(formatValue)]];
  });
  const header = [
    "Case",
    "Kvorum, /s",
    "Kvorum CPU, µs",
    "Go etcd CPU, µs",
    "Cores at which Go etcd is ahead",
  ];
  return table(header, lines, 1);
}

/** Replaces the text between `<!-- generated: NAME -->` and `<!-- end -->` for each name. */
export function fillRegions(page: string, regions: Readonly<Record<string, string>>): string {
  for (const [name, content] of Object.entries(regions)) {
    const marker = `<!-- generated: ${name} -->`;
    const start = page.indexOf(marker);
    const end = page.indexOf("<!-- end -->", start);
    if (start < 0 || end < 0) throw new Error(`${PAGE} has no region "${name}"`);
    page = `${page.slice(0, start)}${marker}\n\n${content}\n\n${page.slice(end)}`;
  }
  return page;
}

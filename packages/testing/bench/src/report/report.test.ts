import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { repositoryRoot } from "@kvorum/testkit";
import { allCaseNames } from "../case-selection.ts";
import type { Measurement } from "../comparison.ts";
import { renderChart } from "./chart.ts";
import { fillRegions, generateFiles, readRuns } from "./page.ts";
import { type Row, toRows } from "./rows.ts";
import { commandLine, formatRuns, mergeRun, type Run } from "./runs.ts";
import { renderTables } from "./tables.ts";

function load(server: string, perSecond: number, p99Us: number): Measurement {
  const latencies = { p50Us: 100, p99Us, p999Us: p99Us, maxUs: p99Us, meanUs: 100 };
  const result = {
    ...latencies,
    count: 10,
    elapsedMs: 1,
    perSecond,
    replyBytes: 0,
    clientCpuUs: 1,
  };
  return { server, caseName: "put 1x1", round: 0, load: result, serverCpuUs: 5 };
}

function row(name: string, kvorum: number, etcd: number): Row {
  return { case: name, figure: "time", unit: "ms", better: "less", values: { kvorum, etcd } };
}

function run(command: string, rows: Row[]): Run {
  return { date: "d", commit: "c", host: "h", node: "n", compared: "e", command, rows };
}

test("toRows() takes the median of each figure separately", () => {
  const rows = toRows({
    loads: [load("a", 100, 9000), load("a", 300, 8000), load("a", 200, 7000)],
  });
  assert.deepEqual(rows.find((one) => one.figure === "throughput")?.values, { a: 200 });
  assert.deepEqual(rows.find((one) => one.figure === "p99")?.values, { a: 8 });
});

test("renderTables() shows ratios above 1 if the first server is better", () => {
  const usage = (bytes: number) => ({ residentBytes: bytes, anonymousBytes: 5e7 });
  const memory = (server: string, bytes: number, startMs: number) => ({
    server,
    keysCount: 5,
    fillPerSecond: 1000 / startMs,
    filled: usage(bytes),
    restarted: usage(bytes),
    startMs,
  });
  const catchUp = { caseName: "by log", round: 0, entries: 5000, writesPerSecond: 1 };
  const rows = toRows({
    loads: [load("kvorum", 3000, 10_000), load("etcd", 1000, 25_000), load("previous", 2000, 1000)],
    memory: [memory("kvorum", 1e8, 100), memory("etcd", 3e8, 50)],
    catchUps: [
      { ...catchUp, server: "kvorum", elapsedMs: 400 },
      { ...catchUp, server: "etcd", elapsedMs: 1000 },
    ],
  });
  const text = renderTables([...rows, row("idle", 0, 0)], ["kvorum", "etcd", "previous"]).replace(
    / +/g,
    " ",
  );
  for (const expected of [
    "| put 1x1 | 3,000 | 1,000 | 2,000 | 3.00 | 1.50 | 0.10 / 0.10 / 0.10 | 10 / 25 / 1 |",
    "| by log | catch-up, ms | 400 | 1,000 | 2.50 |\n",
    "| filled, resident, MB | 100 | 300 | 3.00 |",
    "| writing 5 keys, /s | 10 | 20 | 0.50 |",
    "| start to healthy, ms | 100 | 50 | 0.50 |",
    "| idle | time, ms | 0 | 0 | - |",
  ]) {
    assert.ok(text.includes(expected), `${expected} is missing from\n${text}`);
  }
});

test("mergeRun() replaces whole cases and drops runs without rows", () => {
  const first = run("first", [
    row("a", 1, 1),
    { ...row("a", 1, 1), figure: "other" },
    row("b", 1, 1),
  ]);
  const added = run("added", [row("a", 2, 2), row("c", 2, 2)]);
  const merged = mergeRun([first, run("replaced", [row("c", 1, 1)])], added);
  assert.deepEqual(merged, [run("first", [row("b", 1, 1)]), added]);
  assert.deepEqual(JSON.parse(formatRuns(merged)), merged);
});

test("commandLine() omits local paths", () => {
  const args = ["--save", "--case", "put 1x1", "--directory", "/a", "--server", "etcd=/b/etcd"];
  assert.equal(
    commandLine([...args, "--directory=c", "--server=old=d/etcd"]),
    'npm run bench -- --case "put 1x1" --directory PATH --server etcd=PATH --directory=PATH --server=old=PATH',
  );
});

test("renderChart() scales bars from zero, escapes text and says if Kvorum is slower", () => {
  const pairs = [{ title: "a < b & c", detail: "", row: row("a", 100, 50) }];
  const svg = renderChart({ title: "t", subtitle: "s", pairs });
  const widths = [...svg.matchAll(/width="(\d+)" height="16"/g)].map((match) => Number(match[1]));
  assert.equal(widths[0], 2 * widths[1]!);
  assert.match(svg, /a &lt; b &amp; c/);
  assert.match(svg, /2\.0× slower/);
});

test("fillRegions() rejects a page without the region", () => {
  assert.throws(() => fillRegions("text", { summary: "" }), /no region "summary"/);
});

test("the page and charts match the stored results (npm run bench -- --render)", () => {
  const runs = readRuns();
  for (const { case: name } of runs.flatMap((one) => one.rows)) {
    assert.ok(allCaseNames().includes(name), `results of the unknown case "${name}"`);
  }
  for (const [path, content] of generateFiles(runs)) {
    assert.equal(readFileSync(join(repositoryRoot, path), "utf8"), content, path);
  }
});

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { repositoryRoot } from "@kvorum/testkit";
import { DEFAULT_CASES } from "../case-selection.ts";
import type { Sample } from "../recorder.ts";
import { renderChart } from "./chart.ts";
import { highlights, readmeHighlights } from "./highlights.ts";
import { fillRegions, generateFiles, readResults, resultsOf, withCases } from "./page.ts";
import { describeRegressions } from "./regressions.ts";
import { toRows, verdict } from "./rows.ts";
import { checkSameSetup, commandLine } from "./setup.ts";
import { renderTable } from "./tables.ts";

const setup = {
  date: "2026-01-01",
  commit: "0123abcd",
  host: "2 cores of AMD EPYC 7763 64-Core Processor, 25 GB, Linux 6.12",
  node: "v24.0.0",
  etcd: "3.7.4",
  command: "npm run bench",
};

/** Returns one sample for each server and value. The figure "rate" is better if it is higher. */
function samples(name: string, figure: string, values: Record<string, number[]>): Sample[] {
  const kind =
    figure === "rate"
      ? ({ unit: "/s", better: "more" } as const)
      : ({ unit: "ms", better: "less" } as const);
  return Object.entries(values).flatMap(([server, all]) =>
    all.map((value, round) => ({
      case: name,
      server,
      round,
      figures: [{ name: figure, value, ...kind }],
    })),
  );
}

test("renderTable() shows medians with their spread, and ratios above 1 if the first server is better", () => {
  const rows = toRows([
    ...samples("a", "rate", { kvorum: [1000, 3000, 2000], etcd: [500, 400, 600] }),
    ...samples("a", "time", { kvorum: [100], etcd: [50] }),
    ...samples("b", "time", { kvorum: [0], etcd: [0] }),
    ...samples("c", "time", { kvorum: [1] }),
  ]);
  assert.deepEqual(renderTable(rows, ["kvorum", "etcd"]).replace(/ +/g, " ").split("\n").slice(2), [
    "| a | rate, /s | 2,000 (1,000–3,000) | 500 (400–600) | 4.00 |",
    "| a | time, ms | 100 | 50 | 0.50 |",
    "| b | time, ms | 0 | 0 | - |",
    "| c | time, ms | 1 | - | - |",
  ]);
});

test("describeRegressions() lists the figures that are more than 10 % worse", () => {
  const rows = toRows([
    ...samples("a", "time", { kvorum: [109], previous: [100] }),
    ...samples("a", "rate", { kvorum: [200], previous: [100] }),
    ...samples("b", "time", { kvorum: [1], previous: [0] }),
    ...samples("b", "rate", { kvorum: [80, 89, 101], previous: [100] }),
    ...samples("c", "time", { kvorum: [5] }),
  ]);
  assert.deepEqual(describeRegressions(rows).split("\n").slice(1), [
    "  b: time: 1 ms, previously 0 ms",
    "  b: rate: 89/s (80–101), previously 100/s; the ranges overlap",
  ]);
  assert.match(describeRegressions([]), /: nothing$/);
});

test("resultsOf() omits the previous release and cases that are incomplete or not published", () => {
  const names = ["idle", "flood", "start", "growth"];
  const progress = {
    samples: names.flatMap((name) =>
      samples(name, "time", { kvorum: [1], etcd: [2], previous: [3] }),
    ),
    failures: [
      { case: "idle", server: "previous", message: "" },
      { case: "flood", server: "etcd", message: "" },
    ],
    finished: ["idle", "flood", "growth"],
  };
  const results = resultsOf({ setup, args: [], progress });
  assert.deepEqual(
    results.rows.map((row) => [row.case, ...Object.keys(row.values)]),
    [["idle", "kvorum", "etcd"]],
  );
  assert.match(
    generateFiles(results).get("docs/reference/benchmarks.md")!,
    /Not measured: .*; flood;/,
  );
});

test("checkSameSetup() rejects another commit, but not another date", () => {
  checkSameSetup(setup, { ...setup, date: "2026-01-02" });
  assert.throws(() => checkSameSetup(setup, { ...setup, commit: "f" }), /commit was 0123abcd/);
});

test("commandLine() omits local paths and options that do not affect the published figures", () => {
  const args = ["--save", "--case", "put 1x1", "--directory", "/a", "--server", "etcd=/b/etcd"];
  assert.equal(
    commandLine([...args, "--directory=c", "--server=old=d/etcd"]),
    'npm run bench -- --case "put 1x1" --directory PATH --server etcd=PATH --directory=PATH --server=old=PATH',
  );
  assert.equal(commandLine(["--previous", "abc", "--time-limit=5"]), "npm run bench");
});

test("renderChart() scales bars from zero, escapes text and says if Kvorum is slower", () => {
  const row = toRows(samples("a", "time", { kvorum: [100], etcd: [50] }))[0]!;
  const pairs = [{ title: "a < b & c", detail: "", row }];
  const svg = renderChart({ title: "t", subtitle: "s", pairs });
  const widths = [...svg.matchAll(/width="(\d+)" height="16"/g)].map((match) => Number(match[1]));
  assert.equal(widths[0], 2 * widths[1]!);
  assert.match(svg, /a &lt; b &amp; c/);
  assert.match(svg, /2\.0× slower/);
});

test("renderChart() colors wins, ties and losses differently", () => {
  const colors = [200, 100, 50].map((etcd) => {
    const row = toRows(samples("a", "time", { kvorum: [100], etcd: [etcd] }))[0]!;
    const svg = renderChart({ title: "", subtitle: "", pairs: [{ title: "", detail: "", row }] });
    return /text-anchor="end".* fill="(.*?)"/.exec(svg)![1];
  });
  assert.equal(new Set(colors).size, 3);
});

test("fillRegions() rejects a page without the region", () => {
  assert.throws(() => fillRegions("page", "text", { summary: "" }), /no region "summary"/);
});

test("the page of a full run has fewer than 1,500 words", () => {
  const shown = Object.values(highlights).flat();
  for (const one of shown) assert.ok(DEFAULT_CASES.includes(one.case), one.case);
  const loadFigures = ["throughput", "p50 of one client", "CPU"].flatMap((name) => [
    name,
    `put, ${name}`,
    `range, ${name}`,
  ]);
  const figures = new Set([...shown.map((one) => one.figure), ...loadFigures]);
  const values = { kvorum: [1, 2, 3], etcd: [4, 5, 6] };
  const rows = toRows(
    DEFAULT_CASES.flatMap((name) =>
      [...figures].flatMap((figure) => samples(name, figure, values)),
    ),
  );
  const page = generateFiles({ ...setup, rows }).get("docs/reference/benchmarks.md")!;
  for (const { title, detail } of shown) assert.ok(page.includes(`| ${title}: ${detail} `), title);
  const words = page.split(/\s+/).length;
  assert.ok(words < 1500, `${words} words`);
});

test("verdict() reports no factor if the ranges overlap", () => {
  const verdictOf = (etcd: number[]) =>
    verdict(toRows(samples("put", "p99", { kvorum: [10, 20, 30], etcd }))[0]!);
  assert.equal(verdictOf([30, 40, 50]), "within noise");
  assert.equal(verdictOf([31, 40, 50]), "2.0× faster");
  assert.equal(verdictOf([4, 5, 9]), "4.0× slower");
});

test("a case that is saved separately replaces its rows, and the README names its commit", () => {
  const rowsOf = (name: string, kvorum: number) =>
    toRows(samples(name, "next acknowledged write", { kvorum: [kvorum], etcd: [900] }));
  const published = { ...setup, rows: [...rowsOf("failover", 111), ...rowsOf("idle", 1)] };
  const later = { ...setup, commit: "4567cdef", rows: rowsOf("failover", 222) };
  const results = withCases(published, later);
  assert.equal(results.rows.length, 2);
  const readme = generateFiles(results).get("README.md")!;
  assert.match(
    readme,
    /222 ms.*at commit 0123abcd.*`failover` was measured separately, at commit 4567cdef/s,
  );
});

test("the README has at most eight rows, all from the default run", () => {
  assert.ok(readmeHighlights.length <= 8);
  for (const one of readmeHighlights) assert.ok(DEFAULT_CASES.includes(one.case), one.case);
});

test("the README shows a figure once it is measured, and omits the row until then", () => {
  const readmeOf = (name: string) => {
    const rows = toRows(samples(name, "next acknowledged write", { kvorum: [123], etcd: [456] }));
    return generateFiles({ ...setup, rows }).get("README.md")!;
  };
  assert.match(readmeOf("failover"), /time to the next write +\| +123/);
  assert.doesNotMatch(readmeOf("idle"), /time to the next write/);
});

test("the README's table has a figure on which Kvorum loses", () => {
  assert.match(generateFiles(readResults()).get("README.md")!, /× (slower|more) \|$/m);
});

test("the pages and charts match the stored results (npm run bench -- --render)", () => {
  const results = readResults();
  for (const { case: name } of results.rows) {
    assert.ok(DEFAULT_CASES.includes(name), `results of the unknown case "${name}"`);
  }
  for (const [path, content] of generateFiles(results)) {
    assert.equal(readFileSync(join(repositoryRoot, path), "utf8"), content, path);
  }
});

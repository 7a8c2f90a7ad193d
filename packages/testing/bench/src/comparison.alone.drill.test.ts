import assert from "node:assert/strict";
import { test } from "node:test";
import {
  clusterProgram,
  findProgram,
  kvorumServer,
  referenceServer,
  type ServerCommand,
} from "@kvorum/testkit";
import { clusterCases, cpuCases, singleCases } from "./bench-cases.ts";
import { compareClusters } from "./cluster-comparison.ts";
import { type ComparisonOptions, compareLoad } from "./comparison.ts";
import { compareCpu } from "./cpu-comparison.ts";
import { Recorder } from "./recorder.ts";
import { toRows } from "./report/rows.ts";
import { benchFlags } from "./server-flags.ts";

const servers = [kvorumServer(), referenceServer()].filter((one) => one !== null);
const skip = servers.length === 0 ? "neither Kvorum's server nor etcd is here" : false;

function tinyOptions(servers: readonly ServerCommand[]): ComparisonOptions {
  return {
    servers,
    recorder: new Recorder(),
    rounds: 1,
    warmUpMs: 20,
    // A case runs until it has received a response, even on a busy host.
    durationMs: 50,
    keysCount: 500,
    valueBytes: 64,
    watchPuts: 20,
    seed: 1,
    h2load: findProgram("h2load"),
    directory: null,
    log: () => undefined,
  };
}

function assertMeasured({ recorder, servers }: ComparisonOptions, names: readonly string[]): void {
  assert.deepEqual(recorder.progress.failures, []);
  const rows = toRows(recorder.progress.samples).filter((row) => row.figure === "throughput");
  assert.deepEqual(
    rows.map((row) => row.case),
    names,
  );
  for (const row of rows) {
    for (const { label } of servers) assert.ok(row.values[label]!.median > 0, row.case);
  }
}

test("only Kvorum gets --nice=0", { skip }, () => {
  for (const server of servers) {
    assert.equal(benchFlags(server).includes("--nice=0"), server.isKvorum, server.label);
  }
});

test("every case runs with tiny parameters on the installed servers", { skip }, async () => {
  const options = tinyOptions(servers);
  // h2load runs for whole seconds, so one of its cases has to suffice.
  const h2loadCase = options.h2load === null ? null : "h2load range 100x10";
  const [reads = [], writes = []] = [singleCases.reads, singleCases.writes].map((cases) =>
    cases
      .filter((one) => one.kind !== "h2load" || one.name === h2loadCase)
      .map((one) => ({ ...one, connections: Math.min(one.connections, 10) })),
  );
  await compareLoad({ reads, writes }, options);
  assertMeasured(
    options,
    [...reads, ...writes].map((one) => one.name),
  );
});

test("the CPU case measures every request type", { skip }, async () => {
  const options = { ...tinyOptions(servers.slice(0, 1)), warmUpMs: 30, watchPuts: 10 };
  await compareCpu(options);
  assert.deepEqual(options.recorder.progress.failures, []);
  const rows = toRows(options.recorder.progress.samples);
  // The case with 1,000 connections is skipped if `ulimit -n` is too low.
  assert.ok(rows.length >= cpuCases.length - 1);
  assert.ok(rows.some(({ values }) => Object.values(values)[0]!.median > 0));
});

const clusterServers = (["kvorum", "go"] as const)
  .map(clusterProgram)
  .filter((program) => typeof program !== "string");

test("every cluster case runs with tiny parameters on the installed servers", {
  skip: clusterServers.length === 0 ? "neither Kvorum nor etcd runs a cluster here" : false,
}, async () => {
  const options = tinyOptions(clusterServers);
  const [reads = [], writes = []] = [clusterCases.reads, clusterCases.writes].map((cases) =>
    cases
      .filter(({ load }) => load.kind !== "h2load")
      .map(({ role, load }) => ({
        role,
        load: { ...load, connections: Math.min(load.connections, 5) },
      })),
  );
  await compareClusters({ reads, writes }, options);
  assertMeasured(
    options,
    [...reads, ...writes].map((one) => one.load.name),
  );
});

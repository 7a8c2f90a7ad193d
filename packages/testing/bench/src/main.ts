/** The command line of `npm run bench`: selects servers and cases, runs them and reports the results. */

import { parseArgs } from "node:util";
import { findProgram, kvorumServer, referenceServer, type ServerCommand } from "@kvorum/testkit";
import {
  type BenchCase,
  type ClusterCase,
  CPU_CASE,
  catchUpCases,
  clusterReadCases,
  clusterWriteCases,
  h2loadClusterCases,
  h2loadReadCases,
  h2loadWriteCases,
  MEMORY_CASE,
  readCases,
  writeCases,
} from "./bench-cases.ts";
import { ALL_SCENARIOS, allCaseNames, selectCases } from "./case-selection.ts";
import { compareCatchUp, compareClusters } from "./cluster-comparison.ts";
import { compareLoad, compareMemory } from "./comparison.ts";
import { compareCpu, regressions } from "./cpu-comparison.ts";
import { buildPrevious, PREVIOUS_RELEASE } from "./previous-release.ts";
import { publish } from "./report/page.ts";
import { type Measurements, toRows } from "./report/rows.ts";
import { describeRun } from "./report/runs.ts";
import { renderTables } from "./report/tables.ts";
import { allScenarios } from "./scenarios/all-scenarios.ts";
import { compareScenarios } from "./scenarios/compare-scenarios.ts";

const USAGE = `Usage: npm run bench -- [options]

Compares Kvorum with the etcd on PATH, and its CPU time with that of the previous release.

  --case TEXT           run the case with this name, or else those whose names contain TEXT (cluster
                        cases only if TEXT contains "cluster"); "${ALL_SCENARIOS}" selects all cases from
                        "${allScenarios[0]!.name}" on; repeatable
  --server NAME         kvorum, etcd, previous, or NAME=PATH of another binary; repeatable
                        (default: kvorum and etcd)
  --previous COMMIT     also run the cases against this commit, which is built on first use
                        (default: ${PREVIOUS_RELEASE}, for the case "${CPU_CASE}" only)
  --rounds N            rounds of each case, with the servers in alternating order (default 3)
  --seconds N           measured time per case and round (default 2)
  --warm-up N           seconds of unmeasured load before each load case (default 1)
  --keys N              keys in the store of the load cases (default 100000)
  --catch-up-entries N  entries that a member misses in the catch-up cases (default 100000)
  --memory-keys N       keys in the memory case (default 1000000)
  --h2load              add fixed-key cases that use nghttp2's h2load
  --directory PATH      parent of the data directories (default: the temporary directory)
  --seed N              seed of keys and values (default 1)
  --quick               a tiny store and one short round, to check that the cases work
  --json                print all measurements as JSON, and progress on standard error
  --save                merge the results into docs/benchmarks.md, replacing those of the same cases
  --render              regenerate that page and its charts from the stored results, and exit
  --help

Cases: ${allCaseNames(false).join("; ")}

The exit status is 1 if a response is incorrect or the case "${CPU_CASE}" finds a regression.
`;

function parseFlags(args: string[]) {
  return parseArgs({
    args,
    options: {
      case: { type: "string", multiple: true, default: [] },
      server: { type: "string", multiple: true, default: [] },
      previous: { type: "string" },
      rounds: { type: "string" },
      seconds: { type: "string" },
      "warm-up": { type: "string" },
      keys: { type: "string" },
      "catch-up-entries": { type: "string" },
      "memory-keys": { type: "string" },
      h2load: { type: "boolean", default: false },
      directory: { type: "string" },
      seed: { type: "string", default: "1" },
      quick: { type: "boolean", default: false },
      json: { type: "boolean", default: false },
      save: { type: "boolean", default: false },
      render: { type: "boolean", default: false },
      help: { type: "boolean", default: false },
    },
  }).values;
}

type Flags = ReturnType<typeof parseFlags>;

interface Plan {
  readonly cases: ReadonlySet<string>;
  readonly servers: readonly ServerCommand[];
  /** The servers of the CPU case; empty if it is not selected. */
  readonly builds: readonly ServerCommand[];
  readonly log: (line: string) => void;
}

async function main(args: string[]): Promise<void> {
  const flags = parseFlags(args);
  const log = (line: string): void => {
    (flags.json ? process.stderr : process.stdout).write(`${line}\n`);
  };
  if (flags.help) return log(USAGE.trimEnd());
  if (flags.render) return log(`wrote ${publish(null).join(", ")}`);
  if (flags.save && flags.quick) throw new Error("the results of --quick cannot be saved");
  const cases = selectCases(flags.case, flags.h2load);
  // A quick smoke test should not have to build another release.
  if (flags.quick && flags.case.length === 0) cases.delete(CPU_CASE);
  const previous = flags.previous ?? PREVIOUS_RELEASE;
  const names = new Set(flags.server.length === 0 ? ["kvorum", "etcd"] : flags.server);
  if (flags.previous !== undefined) names.add("previous");
  const resolve = (name: string): ServerCommand =>
    name === "previous" ? buildPrevious(previous, log) : findServer(name);
  const builds = cases.delete(CPU_CASE) ? ["kvorum", "previous"].map(resolve) : [];
  const servers = cases.size > 0 ? [...names].map(resolve) : [];
  const has = (label: string): boolean => servers.some((server) => server.label === label);
  if (flags.save && cases.size > 0 && !(has("kvorum") && has("etcd"))) {
    throw new Error("--save requires the servers kvorum and etcd");
  }

  const measurements = await measure(flags, { cases, servers, builds, log });
  const all = [...servers, ...builds.filter((build) => !has(build.label))];
  const run = describeRun({ args, servers: all, previous, rows: toRows(measurements) });
  const labels = all.map((server) => server.label);
  const output = flags.json
    ? JSON.stringify({ ...run, ...measurements }, null, 2)
    : `\n${renderTables(run.rows, labels)}`;
  process.stdout.write(`${output}\n`);
  if (flags.save) log(`wrote ${publish(run).join(", ")}`);
  const regressed = flags.quick ? [] : regressions(run.rows);
  if (regressed.length > 0) throw new Error(regressed.join("; "));
}

async function measure(flags: Flags, { cases, servers, builds, log }: Plan): Promise<Measurements> {
  const { quick } = flags;
  const count = (name: keyof Flags, usual: number, ifQuick: number): number => {
    const value = Number(flags[name] ?? (quick ? ifQuick : usual));
    if (Number.isSafeInteger(value) && value >= 1) return value;
    throw new Error(`--${name} ${String(flags[name])}: expected a positive integer`);
  };
  const options = {
    servers,
    valueBytes: 256,
    seed: count("seed", 1, 1),
    directory: flags.directory ?? null,
    log,
    rounds: count("rounds", 3, 1),
    warmUpMs: (quick ? 200 : 1000) * count("warm-up", 1, 1),
    durationMs: 1000 * count("seconds", 2, 1),
    keysCount: count("keys", 100_000, 10_000),
    watchPuts: quick ? 100 : 500,
    h2load: findProgram("h2load"),
  };
  const entries = count("catch-up-entries", 100_000, 20_000);
  const memoryKeys = count("memory-keys", 1_000_000, 20_000);
  const single = (...all: BenchCase[]) => all.filter((one) => cases.has(one.name));
  const cluster = (...all: ClusterCase[]) => all.filter((one) => cases.has(one.load.name));
  const singleLoads = await compareLoad({
    ...options,
    readCases: single(...readCases, ...h2loadReadCases),
    writeCases: single(...writeCases, ...h2loadWriteCases),
  });
  const clusterLoads = await compareClusters({
    ...options,
    readCases: cluster(...clusterReadCases, ...h2loadClusterCases.reads),
    writeCases: cluster(...clusterWriteCases, ...h2loadClusterCases.writes),
  });
  const cpu = await compareCpu({ ...options, servers: builds });
  const catchUps = await compareCatchUp({
    ...options,
    cases: catchUpCases.filter((one) => cases.has(one.name)),
    rounds: options.rounds,
    entries,
  });
  const memory = cases.has(MEMORY_CASE)
    ? await compareMemory({ ...options, keysCount: memoryKeys })
    : [];
  const scenarios = await compareScenarios({
    ...options,
    scenarios: allScenarios.filter((one) => cases.has(one.name)),
    isQuick: quick,
  });
  return {
    loads: [...singleLoads, ...clusterLoads],
    memory,
    catchUps,
    scenarios: [...cpu, ...scenarios],
  };
}

function findServer(name: string): ServerCommand {
  const [label, path] = name.split("=", 2) as [string, string | undefined];
  if (path !== undefined) {
    const program = findProgram(path);
    if (program === null) throw new Error(`--server ${name}: no such executable`);
    return { label, argv: [program], isKvorum: false };
  }
  if (label === "kvorum") {
    const server = kvorumServer();
    if (server === null) throw new Error("packages/commands/etcd is not built: run npm run build");
    return server;
  }
  if (label === "etcd") {
    const server = referenceServer();
    if (server === null) throw new Error("there is no etcd on PATH to compare with");
    return server;
  }
  throw new Error(`--server ${name}: expected kvorum, etcd, previous or NAME=PATH`);
}

try {
  await main(process.argv.slice(2));
} catch (error) {
  process.stderr.write(`bench: ${error instanceof Error ? error.message : String(error)}\n`);
  process.exitCode = 1;
}

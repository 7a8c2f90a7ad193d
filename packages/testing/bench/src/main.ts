/** The command line of `npm run bench`: selects servers and cases, runs them and reports the results. */

import { resolve } from "node:path";
import { parseArgs } from "node:util";
import {
  buildRelease,
  findExecutable,
  kvorumServer,
  LAST_RELEASE,
  type LinkShape,
  type ServerCommand,
} from "@kvorum/testkit";
import { allScenarios } from "./all-scenarios.ts";
import { CPU_CASE } from "./bench-cases.ts";
import {
  ALL_CASES,
  ALL_SCENARIOS,
  allCaseNames,
  DEFAULT_CASES,
  DISK_CASES,
  DISKS,
  SURVEY,
  SURVEY_CASES,
  selectCases,
} from "./case-selection.ts";
import { completeCases, describeFailure, Recorder } from "./recorder.ts";
import { generateFiles, publish, readResults, resultsOf, withCases } from "./report/page.ts";
import { describeRegressions, regressions } from "./report/regressions.ts";
import { toRows } from "./report/rows.ts";
import { checkSameSetup, describeSetup, type Setup } from "./report/setup.ts";
import { isSurveyRow, renderSurvey, summarizeSurvey } from "./report/survey.ts";
import { renderTable } from "./report/tables.ts";
import { runCases } from "./run-cases.ts";
import { newRunPath, type RunFile, readRunFile, writeRunFile } from "./run-file.ts";
import { missingFor } from "./scenarios/scenario.ts";
import { acceptsFlag } from "./server-flags.ts";

const USAGE = `Usage: npm run bench -- [options]

Compares Kvorum with the etcd on PATH, and optionally with a previous release.

  --case TEXT           run the case with this name, or else those whose names contain TEXT (cluster
                        cases only if TEXT contains "cluster"); "${ALL_CASES}" selects every case,
                        "${ALL_SCENARIOS}" every scenario, "${DISKS}" the published cases on simulated disks,
                        and "${SURVEY}" every feature through each interface; repeatable
  --server NAME         kvorum, etcd, previous, or NAME=PATH of another binary; repeatable
                        (default: kvorum and etcd)
  --previous COMMIT     also measure this commit, which is built on first use, and list the figures
                        that are more than 10 % worse than its figures
                        (default: ${LAST_RELEASE.commit}, for the case "${CPU_CASE}" only)
  --rounds N            rounds of each case, with the servers in alternating order (default 3, or 5 for
                        the README's cases)
  --seconds N           measured time per case and round (default 2)
  --warm-up N           seconds of unmeasured load before each load case (default 1)
  --keys N              keys in the store of the load cases (default 100000)
  --catch-up-entries N  entries that a member misses in the catch-up cases (default 100000)
  --memory-keys N       keys in the memory and recovery cases (default 500000)
  --peer-rtt MS         round-trip delay between the members of every cluster
  --peer-mbit N         bandwidth of each peer link, in Mbit/s
  --client-rtt MS       round-trip delay to the client, in the range, page, put and watch cases
  --client-mbit N       bandwidth of the client's link in those cases, in Mbit/s
  --large-keys N        keys in the large store cases (default 200000)
  --large-value-bytes N size of their values (default 2000)
  --h2load              add fixed-key cases that use nghttp2's h2load
  --directory PATH      parent of the data directories (default: the temporary directory)
  --seed N              seed of keys and values (default 1)
  --quick               a tiny store and one short round, to check that the cases work
  --time-limit MINUTES  start no measurement after this time; the remaining cases fail
  --resume FILE         continue the run in FILE with its options: run its failed and missing cases,
                        or those of --case; the commit must be unchanged
  --json                print all measurements as JSON, and progress on standard error
  --save                replace all figures in docs/reference/benchmarks.md and the README with this run's;
                        with --case, only those of these default cases, or of ${DISKS} or ${SURVEY}
  --render              regenerate those pages and the charts from the stored results, and exit
  --help

Default cases: ${DEFAULT_CASES.join("; ")}

Other cases: ${allCaseNames(false).slice(DEFAULT_CASES.length).join("; ")}

Measurements are written to a file in .bench as they are taken. The exit status is 1 if a case
fails or the case "${CPU_CASE}" finds a regression.
`;

/** The options that may accompany `--resume`. They do not affect how a case is measured. */
const RESUME_OPTIONS = /^--(resume|case|time-limit|json|save)(=|$)/;

/** The values of `--case` whose results `--save` publishes separately. */
const SEPARATE_CASES = new Map([
  [DISKS, DISK_CASES],
  [SURVEY, SURVEY_CASES],
]);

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
      "peer-rtt": { type: "string" },
      "peer-mbit": { type: "string" },
      "client-rtt": { type: "string" },
      "client-mbit": { type: "string" },
      "large-keys": { type: "string" },
      "large-value-bytes": { type: "string" },
      h2load: { type: "boolean", default: false },
      directory: { type: "string" },
      seed: { type: "string", default: "1" },
      quick: { type: "boolean", default: false },
      "time-limit": { type: "string" },
      resume: { type: "string" },
      json: { type: "boolean", default: false },
      save: { type: "boolean", default: false },
      render: { type: "boolean", default: false },
      help: { type: "boolean", default: false },
    },
  }).values;
}

type Flags = ReturnType<typeof parseFlags>;

async function main(args: string[]): Promise<void> {
  const given = parseFlags(args);
  const print = (line: string): void => {
    (given.json ? process.stderr : process.stdout).write(`${line}\n`);
  };
  const log = (line: string): void => print(`[${elapsedTime()}] ${line}`);
  if (given.help) return print(USAGE.trimEnd());
  if (given.render) return print(`wrote ${publish(readResults()).join(", ")}`);
  const path = given.resume === undefined ? newRunPath() : resolve(given.resume);
  const stored = given.resume === undefined ? null : readRunFile(path);
  const extra = args.find((arg) => arg.startsWith("--") && !RESUME_OPTIONS.test(arg));
  if (stored && extra) throw new Error(`--resume uses the options of the run, so omit ${extra}`);
  const flags = stored ? parseFlags([...stored.args]) : given;
  const parameters = parametersOf(flags);
  const limitMs =
    given["time-limit"] === undefined
      ? Infinity
      : 60_000 * positiveInteger("time-limit", given["time-limit"]);

  const planned = selectCases(flags.case, flags.h2load);
  const complete = stored && given.case.length === 0 ? completeCases(stored.progress) : [];
  const cases = given.case.length > 0 ? selectCases(given.case, flags.h2load) : new Set(planned);
  for (const name of complete) cases.delete(name);
  const names = new Set(flags.server.length === 0 ? ["kvorum", "etcd"] : flags.server);
  if (flags.previous !== undefined) names.add("previous");
  const commit = flags.previous ?? LAST_RELEASE.commit;
  const needsPrevious = names.has("previous") || cases.has(CPU_CASE);
  const previous = needsPrevious ? await buildRelease({ version: "previous", commit }) : null;
  const find = (name: string): ServerCommand =>
    name === previous?.server.label ? previous.server : findServer(name);
  const builds = cases.has(CPU_CASE) ? ["kvorum", "previous"].map(find) : [];
  const servers = planned.size === 1 && planned.has(CPU_CASE) ? [] : [...names].map(find);
  const setup = describeSetup(args, servers);
  if (stored) checkSameSetup(stored.setup, setup);
  if (given.save) checkPublishable(flags, servers, setup);

  const run = stored ?? { setup, args, progress: { samples: [], failures: [], finished: [] } };
  const recorder = new Recorder({
    progress: run.progress,
    log,
    onChange: () => writeRunFile(path, run),
    isOverdue: () => performance.now() > limitMs,
  });
  log(`commit ${setup.commit}, etcd ${setup.etcd ?? "not measured"}; writing to ${path}`);
  await runCases(cases, { ...parameters, servers, builds, recorder, log });
  report(run, { path, given, isQuick: flags.quick, print });
}

/** Fails before the first measurement if `--save` could not publish a full run. */
function checkPublishable(flags: Flags, servers: readonly ServerCommand[], setup: Setup): void {
  const separate = SEPARATE_CASES.get(flags.case.join());
  const cases = separate ?? (flags.case.length > 0 ? flags.case : DEFAULT_CASES);
  if (flags.quick || (!separate && cases.some((name) => !DEFAULT_CASES.includes(name)))) {
    throw new Error(
      `--save needs a run without --quick, of default cases or of --case ${DISKS} or ${SURVEY}`,
    );
  }
  if (linkOf(flags, "peer") || linkOf(flags, "client")) {
    throw new Error("--save needs a run without a delay or bandwidth option");
  }
  if (!["kvorum", "etcd"].every((label) => servers.some((server) => server.label === label))) {
    throw new Error("--save requires the servers kvorum and etcd");
  }
  if (/^3\.[0-6]\./.test(setup.etcd ?? "")) {
    throw new Error(`--save requires etcd 3.7 or later first on PATH, but found ${setup.etcd}`);
  }
  for (const scenario of allScenarios.filter(({ name }) => cases.includes(name))) {
    const missing = missingFor(scenario);
    if (missing !== null) throw new Error(`--save requires ${missing}`);
  }
  // Throws if a page lacks one of its generated regions.
  generateFiles(readResults());
}

function report(
  run: RunFile,
  {
    path,
    given,
    isQuick,
    print,
  }: { path: string; given: Flags; isQuick: boolean; print: (line: string) => void },
): void {
  const { samples, failures } = run.progress;
  const rows = toRows(samples);
  const labels = [...new Set(samples.map((one) => one.server))].sort(
    (a, b) => Number(b === "kvorum") - Number(a === "kvorum"),
  );
  const others = rows.filter((row) => !isSurveyRow(row));
  const tables = [
    ...(others.length > 0 ? [renderTable(others, labels)] : []),
    ...(others.length < rows.length ? [renderSurvey(rows, labels), summarizeSurvey(rows)] : []),
  ];
  const output = given.json
    ? JSON.stringify({ ...run, rows }, null, 2)
    : `\n${tables.join("\n\n")}\n`;
  process.stdout.write(`${output}\n`);
  if (given.save) {
    const selected = parseFlags([...run.args]).case.join();
    const separate = SEPARATE_CASES.get(selected);
    const paths = separate
      ? publish(readResults(), { [selected]: resultsOf(run, separate) })
      : publish(selected === "" ? resultsOf(run) : withCases(readResults(), resultsOf(run)));
    print(`wrote ${paths.join(", ")}`);
  }
  for (const failure of failures)
    print(`${describeFailure(failure)}: ${failure.message.split("\n", 1)[0]}`);
  if (failures.length > 0)
    print(
      `To run the failed cases again: npm run bench -- --resume ${path}${given.save ? " --save" : ""}`,
    );
  if (labels.includes("previous")) print(describeRegressions(others));
  const hasRegressed = !isQuick && regressions(rows).some((row) => row.case === CPU_CASE);
  if (failures.length > 0 || hasRegressed) process.exitCode = 1;
}

function parametersOf(flags: Flags) {
  const { quick } = flags;
  const count = (name: keyof Flags, usual: number, ifQuick: number): number =>
    positiveInteger(name, String(flags[name] ?? (quick ? ifQuick : usual)));
  return {
    isQuick: quick,
    valueBytes: 256,
    seed: count("seed", 1, 1),
    directory: flags.directory ?? null,
    rounds: count("rounds", 3, 1),
    readmeRounds: count("rounds", 5, 1),
    warmUpMs: (quick ? 200 : 1000) * count("warm-up", 1, 1),
    durationMs: 1000 * count("seconds", 2, 1),
    keysCount: count("keys", 100_000, 10_000),
    catchUpEntries: count("catch-up-entries", 100_000, 20_000),
    memoryKeys: count("memory-keys", 500_000, 20_000),
    largeKeys: count("large-keys", 200_000, 2000),
    largeValueBytes: count("large-value-bytes", 2000, 2000),
    watchPuts: quick ? 100 : 500,
    peerLink: linkOf(flags, "peer"),
    clientLink: linkOf(flags, "client"),
    h2load: findExecutable("h2load"),
  };
}

function linkOf(flags: Flags, side: "peer" | "client"): LinkShape | undefined {
  const rtt = flags[`${side}-rtt`];
  const mbit = flags[`${side}-mbit`];
  if (rtt === undefined && mbit === undefined) return undefined;
  return {
    roundTripMs: rtt === undefined ? 0 : positiveInteger(`${side}-rtt`, rtt),
    bytesPerSecond: mbit === undefined ? Infinity : 125_000 * positiveInteger(`${side}-mbit`, mbit),
  };
}

function positiveInteger(name: string, text: string): number {
  const value = Number(text);
  if (Number.isSafeInteger(value) && value >= 1) return value;
  throw new Error(`--${name} ${text}: expected a positive integer`);
}

/** The time since this process started, as minutes and seconds. */
function elapsedTime(): string {
  const seconds = Math.floor(performance.now() / 1000);
  return `${Math.floor(seconds / 60)}:${String(seconds % 60).padStart(2, "0")}`;
}

function findServer(name: string): ServerCommand {
  const [label, path] = name.split("=", 2) as [string, string | undefined];
  if (path !== undefined) {
    const program = findExecutable(path);
    if (program === null) throw new Error(`--server ${name}: no such executable`);
    return { label, argv: [program], isKvorum: acceptsFlag({ argv: [program] }, "--nice") };
  }
  if (label === "kvorum") {
    const server = kvorumServer();
    if (server === null) throw new Error("packages/commands/etcd is not built: run npm run build");
    return server;
  }
  if (label === "etcd") {
    const program = findExecutable("etcd");
    if (program === null || acceptsFlag({ argv: [program] }, "--nice"))
      throw new Error("there is no Go etcd on PATH to compare with");
    return { label, argv: [program], isKvorum: false };
  }
  throw new Error(`--server ${name}: expected kvorum, etcd, previous or NAME=PATH`);
}

try {
  await main(process.argv.slice(2));
} catch (error) {
  process.stderr.write(`bench: ${error instanceof Error ? error.message : String(error)}\n`);
  process.exitCode = 1;
}

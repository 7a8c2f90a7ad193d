/**
 * Runs the cases against several servers, one member at a time, on the same disk with the same
 * flags. Before measuring, it fills each store with transactions and restarts the member. The
 * server order alternates between rounds so that a temporary slowdown of the host does not always
 * hit the same server.
 */

import { type MemberOptions, MemberProcess, type ServerCommand } from "@kvorum/testkit";
import type { BenchCase } from "./bench-cases.ts";
import { runH2load, wholeSeconds } from "./h2load.ts";
import type { LoadPlan, LoadResult, PrefillPlan } from "./load-plan.ts";
import { runLoadProcess } from "./load-process.ts";
import { LoadError } from "./load-run.ts";
import { openFilesLimit, processUsage, totalCpuMs } from "./process-usage.ts";
import { benchFlags } from "./server-flags.ts";

export interface ComparisonOptions extends CaseOptions {
  readonly servers: readonly ServerCommand[];
  readonly readCases: readonly BenchCase[];
  readonly writeCases: readonly BenchCase[];
  readonly rounds: number;
  /** Parent of the data directories. It determines which disk is measured. */
  readonly directory: string | null;
}

/** Options for running a case, independent of the target. */
export interface CaseOptions {
  readonly warmUpMs: number;
  readonly durationMs: number;
  readonly keysCount: number;
  readonly valueBytes: number;
  readonly watchPuts: number;
  readonly seed: number;
  /** Path of h2load; null skips its cases. */
  readonly h2load: string | null;
  readonly log: (line: string) => void;
}

export interface Measurement {
  readonly server: string;
  readonly caseName: string;
  readonly round: number;
  readonly load: LoadResult;
  /** The member's CPU time (user and system) per counted request or event, excluding warm-up. */
  readonly serverCpuUs: number;
}

export interface MemoryMeasurement {
  readonly server: string;
  readonly keysCount: number;
  readonly fillPerSecond: number;
  readonly filled: { readonly residentBytes: number; readonly anonymousBytes: number };
  readonly restarted: { readonly residentBytes: number; readonly anonymousBytes: number };
  /** From spawn to the first successful health check on the filled store. */
  readonly startMs: number;
}

const KEY_BYTES = 16;
const MEMORY_KEY_BYTES = 32;
const KEY_PREFIX = "bench/";
const TXN_PUTS = 100;
const PAGE_KEYS = 100;
const SPARE_FILES = 100;
const SETTLE_MS = 2000;

/**
 * The target of a case: a single member, or one member of a cluster that is measured as a whole.
 */
export interface LoadTarget {
  /** The server's label in the result tables. */
  readonly label: string;
  readonly clientPort: number;
  /**
   * PIDs of all processes whose CPU time is measured. An entry is null if the process has exited.
   */
  readonly pids: readonly (number | null)[];
  /** Output of the processes. */
  readonly output: string;
}

export async function compareLoad(options: ComparisonOptions): Promise<Measurement[]> {
  if (options.readCases.length + options.writeCases.length === 0) return [];
  const members: MemberProcess[] = [];
  const measurements: Measurement[] = [];
  try {
    for (const command of options.servers) {
      const member = await MemberProcess.start(memberOptions(command, options.directory));
      members.push(member);
      options.log(`${command.label}: filling ${options.keysCount} keys`);
      await runLoadProcess(prefill(member, { ...options, keyBytes: KEY_BYTES }));
      await member.stop();
    }
    for (const cases of [options.readCases, options.writeCases]) {
      if (cases.length === 0) continue;
      for (let round = 0; round < options.rounds; round++) {
        const order = round % 2 === 0 ? members : [...members].reverse();
        for (const member of order) {
          await member.start();
          for (const benchCase of cases) {
            const target = memberTarget(member);
            const measurement = await measureCase(target, benchCase, { ...options, round });
            if (measurement !== null) measurements.push(measurement);
          }
          await member.stop();
        }
      }
    }
    return measurements;
  } finally {
    await Promise.all(members.map((member) => member.dispose()));
  }
}

export async function compareMemory(options: {
  readonly servers: readonly ServerCommand[];
  readonly keysCount: number;
  readonly valueBytes: number;
  /**
   * How long to wait before measuring, because a member may still be committing or collecting
   * garbage. Defaults to 2 s.
   */
  readonly settleMs?: number;
  readonly seed: number;
  readonly directory: string | null;
  readonly log: (line: string) => void;
}): Promise<MemoryMeasurement[]> {
  const { settleMs = SETTLE_MS } = options;
  const results: MemoryMeasurement[] = [];
  for (const command of options.servers) {
    await using member = await MemberProcess.start(memberOptions(command, options.directory));
    options.log(`${command.label}: filling ${options.keysCount} keys of ${MEMORY_KEY_BYTES} bytes`);
    const fill = await runLoadProcess(prefill(member, { ...options, keyBytes: MEMORY_KEY_BYTES }));
    await delay(settleMs);
    const filled = memoryOf(member);
    await member.restart();
    const startMs = member.lastStartMs;
    await delay(settleMs);
    const restarted = memoryOf(member);
    results.push({
      server: command.label,
      keysCount: options.keysCount,
      fillPerSecond: fill.perSecond,
      filled,
      restarted,
      startMs,
    });
  }
  return results;
}

/**
 * Runs one case. Returns null if this host cannot run it.
 * @throws LoadError
 */
export async function measureCase(
  target: LoadTarget,
  benchCase: BenchCase,
  options: CaseOptions & { readonly round: number },
): Promise<Measurement | null> {
  const { round } = options;
  const label = `${target.label} ${benchCase.name} round ${round + 1}`;
  if (benchCase.connections + SPARE_FILES > openFilesLimit()) {
    options.log(`${label}: skipped, only ${openFilesLimit()} open files allowed (ulimit -n)`);
    return null;
  }
  if (benchCase.kind === "h2load" && options.h2load === null) {
    options.log(`${label}: skipped, h2load is not on PATH`);
    return null;
  }
  const cpuBefore = totalCpuMs(livePids(target));
  const load = await runCase(target, benchCase, options);
  const cpuMs = totalCpuMs(livePids(target)) - cpuBefore;
  if (target.pids.includes(null)) {
    throw new LoadError(`${label}: a member died\n${target.output}`);
  }
  // h2load does not report when its warm-up ends, so the warm-up's share of CPU time is estimated
  // from the durations.
  const servedMs = load.elapsedMs + warmUpMsOf(benchCase, options);
  const serverCpuUs = load.serverCpuUs ?? (cpuMs * 1000 * (load.elapsedMs / servedMs)) / load.count;
  options.log(
    `${label}: ${Math.round(load.perSecond)}/s, p99 ${(load.p99Us / 1000).toFixed(1)} ms, ` +
      `CPU ${serverCpuUs.toFixed(1)} us server, ${load.clientCpuUs.toFixed(1)} us client`,
  );
  return { server: target.label, caseName: benchCase.name, round, load, serverCpuUs };
}

export function memberTarget(member: MemberProcess): LoadTarget {
  return {
    label: member.command.label,
    clientPort: member.clientPort,
    get pids() {
      return [member.pid];
    },
    get output() {
      return member.output;
    },
  };
}

function livePids(target: LoadTarget): number[] {
  return target.pids.filter((pid) => pid !== null);
}

/**
 * The factor by which the warm-up is extended for cases with a single caller. At such a low request
 * rate, a newly started member needs 6 s to reach full speed.
 */
const LONE_CALLER_FACTOR = 6;

function warmUpMsOf(benchCase: BenchCase, options: CaseOptions): number {
  if (benchCase.kind === "watch") return 0;
  if (benchCase.connections * benchCase.streams === 1) return LONE_CALLER_FACTOR * options.warmUpMs;
  return benchCase.kind === "h2load" ? wholeSeconds(options.warmUpMs) * 1000 : options.warmUpMs;
}

function runCase(
  target: LoadTarget,
  benchCase: BenchCase,
  options: CaseOptions,
): Promise<LoadResult> {
  const plan = { ...casePlan(target.clientPort, benchCase, options), serverPids: livePids(target) };
  if (benchCase.kind === "h2load" && plan.kind === "unary") {
    return runH2load(options.h2load ?? "h2load", plan);
  }
  return runLoadProcess(plan);
}

function casePlan(port: number, benchCase: BenchCase, options: CaseOptions): LoadPlan {
  const target = {
    port,
    seed: options.seed,
    keyPrefix: KEY_PREFIX,
    keyBytes: KEY_BYTES,
    keysCount: options.keysCount,
    valueBytes: options.valueBytes,
  };
  if (benchCase.kind === "watch") {
    return {
      ...target,
      kind: "watch",
      keyPrefix: "hot/",
      connections: benchCase.connections,
      streamsPerConnection: 1,
      watchersPerStream: benchCase.watchersPerStream,
      puts: options.watchPuts,
      putStreams: 10,
    };
  }
  const { keysCount = options.keysCount, pageKeys = PAGE_KEYS } =
    benchCase.kind === "unary" ? benchCase : {};
  return {
    ...target,
    kind: "unary",
    keysCount: Math.min(keysCount, options.keysCount),
    operation: benchCase.operation,
    connections: benchCase.connections,
    streams: benchCase.streams,
    warmUpMs: warmUpMsOf(benchCase, options),
    durationMs: options.durationMs,
    pageKeys: Math.min(pageKeys, options.keysCount),
    indexing: true,
  };
}

function prefill(
  member: MemberProcess,
  options: { seed: number; keyBytes: number; keysCount: number; valueBytes: number },
): LoadPlan {
  return prefillPlan(member.clientPort, options);
}

/** Returns a plan that writes every key once, in transactions over a few connections. */
export function prefillPlan(
  port: number,
  options: { seed: number; keyBytes?: number; keysCount: number; valueBytes: number },
): PrefillPlan {
  return {
    kind: "prefill",
    port,
    seed: options.seed,
    keyPrefix: KEY_PREFIX,
    keyBytes: options.keyBytes ?? KEY_BYTES,
    keysCount: options.keysCount,
    valueBytes: options.valueBytes,
    connections: 2,
    streams: 4,
    txnPuts: TXN_PUTS,
  };
}

export function memberOptions(command: ServerCommand, directory: string | null): MemberOptions {
  return {
    command,
    flags: benchFlags(command),
    parentDirectory: directory,
    startTimeoutMs: 120_000,
  };
}

function memoryOf(member: MemberProcess): { residentBytes: number; anonymousBytes: number } {
  const usage = processUsage(member.pid ?? 0);
  if (usage === null) throw new LoadError(`no memory figures: the member died\n${member.output}`);
  return { residentBytes: usage.residentBytes, anonymousBytes: usage.anonymousBytes };
}

function delay(ms: number): Promise<void> {
  return new Promise((resolve) => {
    setTimeout(resolve, ms);
  });
}

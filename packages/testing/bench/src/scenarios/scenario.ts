/**
 * A scenario is a situation that one load case cannot describe, such as members that have just started,
 * a busy host, or several kinds of concurrent requests. It runs once per server and round, in
 * alternating order, and returns figures. To add one, list it in `all-scenarios.ts`.
 */

import { dirname, join } from "node:path";
import {
  Cluster,
  type ClusterOptions,
  findExecutable,
  type LinkShape,
  type MemberOptions,
  MemberProcess,
  type ServerCommand,
} from "@kvorum/testkit";
import { LoadError } from "../load-run.ts";
import { benchFlags } from "../server-flags.ts";
import { BusyLoops } from "./busy-loops.ts";

export type FigureUnit = "/s" | "s" | "ms" | "µs" | "MB" | "MB/s" | "ms/s" | "%" | "count";

export interface Figure {
  readonly name: string;
  readonly value: number;
  readonly unit: FigureUnit;
  /** Whether higher or lower values are better. Determines the direction of the ratio. */
  readonly better: "more" | "less";
}

export function latencyFigures(
  what: string,
  { p50Us, p99Us }: { readonly p50Us: number; readonly p99Us: number },
): Figure[] {
  return [
    { name: `${what}, p50`, value: p50Us / 1000, unit: "ms", better: "less" },
    { name: `${what}, p99`, value: p99Us / 1000, unit: "ms", better: "less" },
  ];
}

/** The figures of a closed-loop load. `cpuUs` is the members' CPU time per request. */
export function loadFigures(
  load: { readonly perSecond: number; readonly p50Us: number; readonly p99Us: number },
  cpuUs: number,
): Figure[] {
  return [
    { name: "throughput", value: load.perSecond, unit: "/s", better: "more" },
    { name: "p50", value: load.p50Us / 1000, unit: "ms", better: "less" },
    { name: "p99", value: load.p99Us / 1000, unit: "ms", better: "less" },
    { name: "CPU", value: cpuUs, unit: "µs", better: "less" },
  ];
}

/** V8 optimizes a function after a number of calls, so servers are warmed up by count and not by time. */
export const WARM_UP_REQUESTS = 66_000;
/** This many of those requests are measured as the cold figures. */
export const COLD_REQUESTS = 10_000;

/** Selects and renames the `loadFigures` of a server's first requests. */
export function coldFigures(figures: readonly Figure[]): Figure[] {
  return figures
    .filter(({ name }) => name === "throughput" || name === "CPU")
    .map((figure) => ({ ...figure, name: `cold ${figure.name}` }));
}

/** @throws LoadError if a member has exited. */
export function pidsOf(cluster: Cluster): number[] {
  return cluster.members.map(({ pid, label }) => {
    if (pid === null) throw new LoadError(`${label} died\n${cluster.logs()}`);
    return pid;
  });
}

export interface Scenario {
  /** The name that `--case` matches. Related scenarios share a prefix. */
  readonly name: string;
  /**
   * Run a single round regardless of `--rounds`. For scenarios that take minutes and vary little.
   */
  readonly runsOnce?: boolean;
  /**
   * An optional executable that the scenario requires. The scenario is skipped if it is not on
   * PATH.
   */
  readonly needs?: string;
  /** Returns another requirement that this host does not meet, or null. */
  readonly findMissing?: () => string | null;
  /** A flag that the scenario passes to Kvorum. Releases without it are skipped. */
  readonly needsFlag?: string;
  /** @throws LoadError on an incorrect response, which fails the case. */
  run(site: ScenarioSite): Promise<readonly Figure[]>;
}

/** Returns what this host lacks to run the scenario, or null. */
export function missingFor({ needs, findMissing }: Scenario): string | null {
  if (needs !== undefined && findExecutable(needs) === null) return `${needs} on PATH`;
  return findMissing?.() ?? null;
}

/** Returns the `etcdctl` next to the server's binary, or else the one on PATH, or null. */
export function etcdctlOf(command: ServerCommand): string | null {
  return findExecutable(join(dirname(command.argv[0]), "etcdctl")) ?? findExecutable("etcdctl");
}

export interface SiteOptions {
  readonly command: ServerCommand;
  /** How long a load is measured. Scenarios may use a multiple of this duration. */
  readonly durationMs: number;
  /** If true, run at the smallest possible scale, as a smoke test. */
  readonly isQuick: boolean;
  readonly seed: number;
  readonly catchUpEntries: number;
  readonly memoryKeys: number;
  readonly peerLink?: LinkShape | undefined;
  readonly largeKeys: number;
  readonly largeValueBytes: number;
  readonly directory: string | null;
  readonly log: (line: string) => void;
}

/**
 * The fixture for one scenario run. Everything started through it is stopped when the run finishes.
 */
export class ScenarioSite {
  readonly options: SiteOptions;
  readonly #disposals: (() => Promise<void>)[] = [];

  constructor(options: SiteOptions) {
    this.options = options;
  }

  /** Starts a single-member cluster with an empty store and waits until it is healthy. */
  async startMember(
    flags: readonly string[] = [],
    options: Partial<Pick<MemberOptions, "command" | "dataDirectory" | "furtherClientUrls">> = {},
  ): Promise<MemberProcess> {
    const { directory } = this.options;
    const { command = this.options.command } = options;
    const member = await MemberProcess.start({
      command,
      flags: [...benchFlags(command), ...flags],
      parentDirectory: directory,
      startTimeoutMs: 120_000,
      ...options,
    });
    this.#disposals.push(() => member.dispose());
    return member;
  }

  /** Starts a cluster with an empty store and waits until it is serving. */
  async startCluster(
    flags: readonly string[] = [],
    {
      size = 3,
      hasTls = false,
      peerLink = this.options.peerLink,
      dataParents,
    }: Pick<ClusterOptions, "hasTls" | "peerLink" | "dataParents"> & { size?: number } = {},
  ): Promise<Cluster> {
    const { command, directory } = this.options;
    const cluster = await Cluster.start({
      programs: Array.from({ length: size }, () => command),
      hasTls,
      peerLink,
      dataParents,
      flags: [...benchFlags(command), ...flags],
      parentDirectory: directory,
    });
    this.#disposals.push(() => cluster.dispose());
    return cluster;
  }

  /** Starts processes that each saturate one core until the scenario finishes. */
  startBusyLoops(count: number): void {
    const loops = new BusyLoops(count);
    this.#disposals.push(() => loops.stop());
  }

  /** Registers cleanup for a resource that the scenario created directly. */
  onDispose(dispose: () => Promise<void>): void {
    this.#disposals.push(dispose);
  }

  async dispose(): Promise<void> {
    for (const dispose of this.#disposals.splice(0).reverse()) await dispose();
  }
}

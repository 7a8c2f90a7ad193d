/**
 * A scenario is a situation that one load case cannot describe, such as members that have just started,
 * a busy host, or several kinds of concurrent requests. It runs once per server and round, in
 * alternating order, and returns figures. To add one, list it in `all-scenarios.ts`.
 */

import {
  Cluster,
  findProgram,
  type MemberOptions,
  MemberProcess,
  type ServerCommand,
} from "@kvorum/testkit";
import { benchFlags } from "../comparison.ts";
import { BusyLoops } from "./busy-loops.ts";

export type FigureUnit = "/s" | "ms" | "µs" | "MB" | "MB/s" | "count";

export interface Figure {
  readonly name: string;
  readonly value: number;
  readonly unit: FigureUnit;
  /** Which way is better; ratios are turned accordingly. */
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

export interface Scenario {
  /** Chosen by `--case`; names of the same kind start alike. */
  readonly name: string;
  /** It takes minutes, and its figures vary little: one round, however many the others have. */
  readonly runsOnce?: boolean;
  /** A program that few machines have: without it on PATH the scenario is left out. */
  readonly needs?: string;
  /** @throws LoadError on an incorrect response, which fails the whole comparison. */
  run(site: ScenarioSite): Promise<readonly Figure[]>;
}

export function canRun({ needs }: Scenario): boolean {
  return needs === undefined || findProgram(needs) !== null;
}

export interface SiteOptions {
  readonly command: ServerCommand;
  /** How long a load is measured; scenarios may take a multiple of it. */
  readonly durationMs: number;
  /** True: as small as can be, to see that everything works. */
  readonly isQuick: boolean;
  readonly seed: number;
  readonly directory: string | null;
  readonly log: (line: string) => void;
}

/** What a scenario is run with. All that it starts here ends with it. */
export class ScenarioSite {
  readonly options: SiteOptions;
  readonly #disposals: (() => Promise<void>)[] = [];

  constructor(options: SiteOptions) {
    this.options = options;
  }

  /** A healthy member of its own cluster, with an empty store. */
  async startMember(
    flags: readonly string[] = [],
    options: Pick<MemberOptions, "furtherClientUrls"> = {},
  ): Promise<MemberProcess> {
    const { command, directory } = this.options;
    const member = await MemberProcess.start({
      command,
      flags: [...benchFlags, ...flags],
      parentDirectory: directory,
      startTimeoutMs: 120_000,
      ...options,
    });
    this.#disposals.push(() => member.dispose());
    return member;
  }

  /** Three members that serve, with an empty store. */
  async startCluster(flags: readonly string[] = []): Promise<Cluster> {
    const { command, directory } = this.options;
    const cluster = await Cluster.start({
      programs: [command, command, command],
      flags: [...benchFlags, ...flags],
      parentDirectory: directory,
    });
    this.#disposals.push(() => cluster.dispose());
    return cluster;
  }

  /** Processes that want a whole core each, until the scenario ends. */
  startBusyLoops(count: number): void {
    const loops = new BusyLoops(count);
    this.#disposals.push(() => loops.stop());
  }

  /** For what a scenario starts by other means. */
  onDispose(dispose: () => Promise<void>): void {
    this.#disposals.push(dispose);
  }

  async dispose(): Promise<void> {
    for (const dispose of this.#disposals.splice(0).reverse()) await dispose();
  }
}

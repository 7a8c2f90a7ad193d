/** The programs of one server in the survey, and the processes whose CPU time counts. */

import { spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, openSync, readFileSync, statSync } from "node:fs";
import { dirname, join } from "node:path";
import { text } from "node:stream/consumers";
import {
  findProgram,
  goServer,
  type MemberProcess,
  type ServerCommand,
  TemporaryDirectory,
} from "@kvorum/testkit";
import { startPreciseCpuMeter } from "../process-usage.ts";
import type { ScenarioSite } from "../scenarios/scenario.ts";
import { Grpc } from "./grpc-client.ts";
import { Http } from "./http-client.ts";

/** Go's commands, as `.ci/run` builds them. */
export const GO_COMMANDS = { etcdctl: "etcdctl-3.7", etcdutl: "etcdutl-3.7" } as const;
type CommandName = keyof typeof GO_COMMANDS | "kvorum";

export interface Served {
  readonly member: MemberProcess;
  readonly grpc: Grpc;
  readonly http: Http;
  /** The flag for a command. */
  readonly endpoint: string;
}

export interface RunOptions {
  /** The command fails if it prints less. */
  readonly leastBytes?: number;
  readonly statuses?: readonly number[];
}

export class Side {
  readonly site: ScenarioSite;
  readonly isKvorum: boolean;
  /** The process whose CPU time and memory count. */
  measuredPid: number | null = null;
  /** The CPU time of the commands that the current case has run. */
  commandsCpuMs = 0;
  readonly #directory: TemporaryDirectory;

  constructor(site: ScenarioSite) {
    this.site = site;
    this.isKvorum = site.options.command.isKvorum;
    this.#directory = TemporaryDirectory.create({ name: "survey", parent: site.options.directory });
    site.onDispose(async () => this.#directory.remove());
  }

  path(name: string): string {
    return join(this.#directory.path, name);
  }

  /** Starts a member that is not measured. */
  async start(...args: Parameters<ScenarioSite["startMember"]>): Promise<Served> {
    const member = await this.site.startMember(...args);
    const endpoint = `--endpoints=${member.endpoint}`;
    return {
      member,
      endpoint,
      grpc: await this.connect(member.clientPort),
      http: this.http(member.clientPort),
    };
  }

  /** Starts the member that the suite measures. */
  async serve(...args: Parameters<Side["start"]>): Promise<Served> {
    const served = await this.start(...args);
    this.measuredPid = served.member.pid;
    return served;
  }

  /** Starts the same Go member for every side, to compare clients and proxies. */
  startGoMember(flags: readonly string[] = []): Promise<Served> {
    return this.start(flags, { command: goServer("3.7") as ServerCommand });
  }

  async connect(port: number): Promise<Grpc> {
    const grpc = await Grpc.connect(port);
    // A graceful close would wait for the calls of a failed case.
    this.site.onDispose(async () => void grpc.close());
    return grpc;
  }

  http(port: number): Http {
    const http = new Http(port);
    this.site.onDispose(async () => http.close());
    return http;
  }

  program(name: CommandName): string {
    if (this.isKvorum || name === "kvorum")
      return join(dirname(this.site.options.command.argv[0]), name);
    return findProgram(GO_COMMANDS[name])!;
  }

  /** Adds the CPU time that a running process has used since its start to the current case. */
  addUsageOf(pid: number): void {
    this.commandsCpuMs += startPreciseCpuMeter([pid], { isSinceStart: true })();
  }

  /** Runs a command, adds its CPU time to the current case, and returns the path of its output. */
  async run(name: CommandName, args: readonly string[], options: RunOptions = {}): Promise<string> {
    const { leastBytes = 0, statuses = [0] } = options;
    const [cpuPath, outputPath] = [this.path("cpu"), this.path("output")];
    const output = openSync(outputPath, "w");
    // The shell reports milliseconds, and /proc only clock ticks.
    const timer = ["-c", 'TIMEFORMAT="%3U %3S"; { time "$@" 2>&3; } 3>&2 2>"$0"', cpuPath];
    const child = spawn("bash", [...timer, this.program(name), ...args], {
      stdio: ["ignore", output, "pipe"],
    });
    closeSync(output);
    const [errors] = await Promise.all([text(child.stderr!), once(child, "close")]);
    const line = `${name} ${args.join(" ")}`;
    if (!statuses.includes(child.exitCode!))
      throw new Error(`${line}: status ${child.exitCode}\n${errors}`);
    if (statSync(outputPath).size < leastBytes) throw new Error(`${line}: too little output`);
    const [user, system] = readFileSync(cpuPath, "utf8").split(" ").map(Number);
    this.commandsCpuMs += (user! + system!) * 1000;
    return outputPath;
  }

  /** Like `run`, for a command that does not exit. It is stopped when `wait` resolves. */
  async runUntil(
    name: CommandName,
    args: readonly string[],
    wait: (output: AsyncIterable<Buffer>) => Promise<unknown>,
  ): Promise<void> {
    const child = spawn(this.program(name), args, { stdio: ["ignore", "pipe", "ignore"] });
    this.site.onDispose(async () => void child.kill("SIGKILL"));
    await wait(child.stdout.iterator({ destroyOnReturn: false }));
    this.addUsageOf(child.pid!);
    child.stdout.destroy();
    if (child.kill("SIGKILL")) await once(child, "exit");
  }
}

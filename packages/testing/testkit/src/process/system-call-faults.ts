/**
 * Injects errors and delays into the system calls of a running member by attaching `strace` to it.
 * See docs/spec/reliability.md 6.
 *
 * Only calls on the given files are affected, so that a WAL fault does not affect the store or a
 * socket. strace counts calls for `when=` per thread, so `when=1` injects the fault into the first
 * matching call of every thread. The tracer exits when it is detached or when the member exits.
 */

import { type ChildProcess, spawn } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { HANG_LIMIT_MS } from "@kvorum/base/testing";
import type { ServerCommand } from "./server-command.ts";
import { TemporaryDirectory } from "./temporary-directory.ts";

const DETACH_TIMEOUT_MS = 5000;

export interface InjectedFault {
  /** Wall-clock time at which the call was entered, in milliseconds. */
  readonly atMs: number;
  /** The call as printed by strace. */
  readonly text: string;
}

export interface FaultPlan {
  /** Names of system calls, such as `fdatasync` or `pwrite64,pwritev`. */
  readonly calls: string;
  /** The part of strace's `inject=` option after the call names, such as `error=EIO:when=1`. */
  readonly effect: string;
  /** Restricts the fault to calls on these files. If omitted, all calls are affected. */
  readonly paths?: readonly string[];
}

/** strace's arguments for a plan. */
function filter(plan: FaultPlan): string[] {
  return [
    "-e",
    `trace=${plan.calls}`,
    "-e",
    `inject=${plan.calls}:${plan.effect}`,
    ...(plan.paths ?? []).flatMap((path) => ["-P", path]),
  ];
}

/**
 * Matches the fsync of stdout or stderr that koffi performs at process exit. A member may have
 * loaded koffi if the host is busy.
 */
const STREAM_SYNC = /^fsync\([12]\)/;

/** Returns the injected faults recorded in a strace log, in order. */
function readFaults(logPath: string): InjectedFault[] {
  const faults: InjectedFault[] = [];
  for (const line of readFileSync(logPath, "utf8").split("\n")) {
    const match = /^\d+ +(\d+\.\d+) (.*)\((INJECTED|DELAYED)\)$/.exec(line);
    if (match === null || STREAM_SYNC.test(match[2]!)) continue;
    faults.push({ atMs: Number(match[1]) * 1000, text: match[2]!.trim() });
  }
  return faults;
}

export class SystemCallFaults {
  readonly #directory: TemporaryDirectory;
  readonly #logPath: string;
  readonly #tracer: ChildProcess;
  readonly #ended: Promise<void>;

  private constructor(directory: TemporaryDirectory, tracer: ChildProcess, logPath: string) {
    this.#directory = directory;
    this.#tracer = tracer;
    this.#logPath = logPath;
    this.#ended = new Promise((resolve) => {
      tracer.once("exit", () => resolve());
      tracer.once("error", () => resolve());
    });
  }

  /** Resolves when every thread of the process is traced. @throws Error if strace cannot attach. */
  static async attach(pid: number, plan: FaultPlan): Promise<SystemCallFaults> {
    const directory = TemporaryDirectory.create({ name: "strace" });
    const logPath = join(directory.path, "trace.log");
    const args = ["-f", "-ttt", "-o", logPath, ...filter(plan), "-p", String(pid)];
    const tracer = spawn("strace", args, { stdio: ["ignore", "ignore", "pipe"] });
    const faults = new SystemCallFaults(directory, tracer, logPath);
    let said = "";
    await new Promise<void>((resolve, reject) => {
      const fail = (reason: string): void => {
        tracer.kill("SIGKILL");
        reject(new Error(`strace ${args.join(" ")}: ${reason}\n${said}`));
      };
      const timer = setTimeout(() => fail("not attached in time"), HANG_LIMIT_MS);
      tracer.stderr!.on("data", (chunk: Buffer) => {
        said += chunk.toString("utf8");
        if (!/Process \d+ attached/.test(said)) return;
        clearTimeout(timer);
        resolve();
      });
      tracer.once("close", () => fail("ended at once"));
      tracer.once("error", (error) => fail(error.message));
    });
    return faults;
  }

  /** Returns the faults injected so far. The list is complete once the tracer has exited. */
  faults(): InjectedFault[] {
    return readFaults(this.#logPath);
  }

  /** Detaches from the process, if it is still running, and deletes the trace log. */
  async detach(): Promise<void> {
    this.#tracer.kill("SIGINT");
    // strace can deadlock if the process exits while it detaches, and the process then stays a zombie.
    const timer = setTimeout(() => this.#tracer.kill("SIGKILL"), DETACH_TIMEOUT_MS);
    await this.#ended;
    clearTimeout(timer);
    this.#directory.remove();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.detach();
  }
}

/**
 * Wraps a command so that faults can be injected from the moment the process starts. The fault plan
 * is read from a file at each start, so it can be changed or cleared between starts. The member
 * remains a direct child of this process.
 */
export class StartFaults {
  readonly command: ServerCommand;
  readonly #directory = TemporaryDirectory.create({ name: "start-faults" });
  readonly #plan: string;

  constructor(command: ServerCommand) {
    this.#plan = join(this.#directory.path, "plan");
    this.set(null);
    // With -D, the tracer runs detached instead of being the member's parent.
    const script = 'test -s "$0" && exec strace -D -f -o /dev/null $(cat "$0") "$@"; exec "$@"';
    this.command = { ...command, argv: ["sh", "-c", script, this.#plan, ...command.argv] };
  }

  /** Sets the faults for subsequent starts, or clears them if `plan` is null. */
  set(plan: FaultPlan | null): void {
    writeFileSync(this.#plan, plan === null ? "" : filter(plan).join(" "));
  }

  [Symbol.dispose](): void {
    this.#directory.remove();
  }
}

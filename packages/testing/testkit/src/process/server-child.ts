/**
 * Runs a server as a child process. It is signalled only through its handle and is killed when this
 * process exits. Its output goes to a file rather than a pipe, so that a busy harness never blocks
 * the server's logging.
 *
 * The caller supplies the arguments and decides when the server is ready.
 */

import { type ChildProcess, spawn } from "node:child_process";
import { appendFileSync, closeSync, openSync, readFileSync, statSync } from "node:fs";
import { boundToThisProcess } from "@kvorum/base/testing";

export interface ExitState {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
}

/** Thrown if a member exits or times out before it becomes healthy. */
export class StartError extends Error {
  override readonly name = "StartError";
  readonly exit: ExitState | null;
  /** The output of the process. */
  readonly output: string;

  constructor(message: string, state: { exit: ExitState | null; output: string }) {
    super(`${message}\n${state.output.slice(-6000)}`);
    this.exit = state.exit;
    this.output = state.output;
  }
}

const liveChildren = new Set<ChildProcess>();
let exitHookInstalled = false;

function killChildrenOnExit(): void {
  for (const child of liveChildren) child.kill("SIGKILL");
}

export class ServerChild {
  /** The file to which the output of every run is appended. */
  readonly logPath: string;
  #child: ChildProcess | null = null;
  #exit: ExitState | null = null;
  #exited: Promise<ExitState> = Promise.resolve({ code: null, signal: null });
  /** Offset in the log file at which the output of the latest run starts. */
  #logStart = 0;

  constructor(logPath: string) {
    this.logPath = logPath;
  }

  /** The process ID, or null if the process is not running. */
  get pid(): number | null {
    return this.#child?.pid ?? null;
  }

  /** How the last run exited. Null while the process is running and before the first start. */
  get exit(): ExitState | null {
    return this.#exit;
  }

  /** Resolves when the process exits, normally or by a signal. */
  get exited(): Promise<ExitState> {
    return this.#exited;
  }

  /** Combined stdout and stderr since the last start. */
  get output(): string {
    return readFileSync(this.logPath).subarray(this.#logStart).toString("utf8");
  }

  /**
   * Spawns the process. A spawn failure is reported as an immediate exit.
   * @throws Error if the process is already running.
   */
  start(argv: readonly string[]): void {
    if (this.#child !== null) throw new Error(`${argv[0]} is already running`);
    this.#exit = null;
    const [program, ...args] = boundToThisProcess(argv);
    const log = openSync(this.logPath, "a");
    this.#logStart = statSync(this.logPath).size;
    const child = spawn(program, args, {
      stdio: ["ignore", log, log],
      env: cleanEnvironment(),
    });
    closeSync(log);
    this.#child = child;
    this.#watch(child);
  }

  signal(name: NodeJS.Signals): void {
    this.#child?.kill(name);
  }

  /** Sends SIGKILL and resolves when the process has exited. */
  async kill(): Promise<ExitState> {
    this.#child?.kill("SIGKILL");
    return this.#exited;
  }

  /** Sends SIGTERM, then SIGKILL if the process is still running after `graceMs`. */
  async stop(graceMs: number): Promise<ExitState> {
    const child = this.#child;
    if (child === null) return this.#exited;
    child.kill("SIGTERM");
    const timer = setTimeout(() => child.kill("SIGKILL"), graceMs);
    try {
      return await this.#exited;
    } finally {
      clearTimeout(timer);
    }
  }

  #watch(child: ChildProcess): void {
    if (!exitHookInstalled) {
      exitHookInstalled = true;
      process.on("exit", killChildrenOnExit);
    }
    liveChildren.add(child);
    this.#exited = new Promise((resolve) => {
      const finish = (state: ExitState): void => {
        liveChildren.delete(child);
        if (this.#child === child) this.#child = null;
        this.#exit = state;
        resolve(state);
      };
      child.once("error", (error) => {
        appendFileSync(this.logPath, `${error.message}\n`);
        finish({ code: null, signal: null });
      });
      child.once("exit", (code, signal) => finish({ code, signal }));
    });
  }
}

export function describeExit(state: ExitState): string {
  return state.signal !== null ? `signal ${state.signal}` : `exit code ${state.code}`;
}

/**
 * Returns the environment without the variables that etcd reads as flags. `ETCD_IO_THREADS` stays,
 * so that any test or search can run with I/O threads. The tests' compile cache is omitted too, because
 * its system calls would use up injected faults.
 */
function cleanEnvironment(): NodeJS.ProcessEnv {
  const environment: NodeJS.ProcessEnv = {};
  for (const [name, value] of Object.entries(process.env)) {
    const isFlag = name.startsWith("ETCD_") && name !== "ETCD_IO_THREADS";
    if (!isFlag && !/^NODE_(TEST|COMPILE_CACHE)/.test(name)) environment[name] = value;
  }
  return environment;
}

/** Runs a third-party server, such as Consul or Traefik, for a test or a benchmark. */

import { type ChildProcess, spawn } from "node:child_process";
import { setTimeout as delay } from "node:timers/promises";

const POLL_INTERVAL_MS = 50;
/** Long enough for a JVM to start on a busy host. */
const WAIT_TIMEOUT_MS = 300_000;
const MAX_OUTPUT_LENGTH = 16_384;

export class PeerProcess {
  /** The tail of the process's output. */
  output = "";
  readonly #program: string;
  readonly #child: ChildProcess;
  readonly #exited: Promise<void>;
  #hasExited = false;

  constructor(program: string, args: readonly string[]) {
    this.#program = program;
    this.#child = spawn(program, args, { stdio: ["ignore", "pipe", "pipe"] });
    const append = (text: unknown): void => {
      this.output = `${this.output}${String(text)}`.slice(-MAX_OUTPUT_LENGTH);
    };
    this.#child.stdout!.on("data", append);
    this.#child.stderr!.on("data", append);
    this.#child.on("error", append);
    this.#exited = new Promise((resolve) => {
      this.#child.once("close", () => {
        this.#hasExited = true;
        resolve();
      });
    });
  }

  get pid(): number {
    return this.#child.pid!;
  }

  /**
   * Calls `attempt` until it returns without throwing, and returns its result.
   * @throws Error if the process exits or five minutes pass. The error includes the process's
   *   output and the last failure.
   */
  async eventually<Result>(attempt: () => Promise<Result>): Promise<Result> {
    const deadlineMs = performance.now() + WAIT_TIMEOUT_MS;
    for (;;) {
      try {
        return await attempt();
      } catch (cause) {
        if (this.#hasExited || performance.now() > deadlineMs) {
          const state = this.#hasExited ? "exited" : "timed out";
          throw new Error(`${this.#program} ${state}: ${String(cause)}\n${this.output}`, { cause });
        }
      }
      await delay(POLL_INTERVAL_MS);
    }
  }

  async stop(signal: NodeJS.Signals = "SIGKILL"): Promise<void> {
    this.#child.kill(signal);
    await this.#exited;
  }
}

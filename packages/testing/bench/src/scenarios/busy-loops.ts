/** CPU-bound processes that simulate a host busy with other work. */

import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";

/** Number of busy loops used to simulate a busy host. */
export const BUSY_LOOPS = 8;

/** The maximum lifetime of a busy loop. It stops a loop that outlives its killed parent process. */
const LIMIT_MS = 600_000;
const LOOP = `const end = Date.now() + ${LIMIT_MS}, parent = process.ppid;
for (let i = 1; ; i++) if (i % 1e7 === 0 && (Date.now() > end || process.ppid !== parent)) break;`;

export class BusyLoops {
  readonly #children: readonly ChildProcess[];

  constructor(count: number) {
    this.#children = Array.from({ length: count }, () =>
      spawn(process.execPath, ["-e", LOOP], { stdio: "ignore" }),
    );
  }

  async stop(): Promise<void> {
    await Promise.all(
      this.#children.map(async (child) => {
        if (child.exitCode !== null || child.signalCode !== null) return;
        const ended = once(child, "exit");
        child.kill("SIGKILL");
        await ended;
      }),
    );
  }
}

/**
 * Exits the process. `process.exit()` waits for V8's compiler threads, but no longer runs a
 * garbage collection that one of them is waiting for, so it can hang forever (nodejs/node#54918).
 */

import { writeSync } from "node:fs";
import { getHeapStatistics, setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";

/**
 * A compiler thread waits for a collection if memory exceeds V8's current limit by at least this
 * much. Smaller processes skip the collection, which would add several milliseconds to each command.
 */
const OVERSHOOT_BYTES = 32 << 20;

/** Exits without draining the event loop. After heavy work, it first collects the garbage. */
export function exitProcess(exitCode: number): never {
  // Unlike `process.memoryUsage()`, this works without /proc.
  const heap = getHeapStatistics();
  if (heap.used_heap_size + heap.external_memory > OVERSHOOT_BYTES) {
    // `gc` is a global in contexts that are created while this flag is set.
    setFlagsFromString("--expose-gc");
    runInNewContext("globalThis.gc?.()");
  }
  process.exit(exitCode);
}

/**
 * Fails the process if its event loop drains before it has exited or set `process.exitCode`. Node.js
 * would exit with 0, although a promise is still pending. Only entry points may call this.
 */
export function failOnEarlyDrain(programName: string): void {
  process.once("beforeExit", () => {
    if (process.exitCode !== undefined) return;
    writeSync(
      2,
      `${programName}: internal error: the event loop drained before the command had finished\n`,
    );
    exitProcess(1);
  });
}

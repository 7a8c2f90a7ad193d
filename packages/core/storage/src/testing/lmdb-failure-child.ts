/**
 * Child process for lmdb-failure.integration.test.ts. Opens a store, waits for a line on stdin while the test
 * sets up fault injection, and commits until something fails. Reports events as JSON lines.
 */

import { LmdbBackend } from "../backend/lmdb-backend.ts";

const COMMITS = 30;

function report(event: object): void {
  process.stdout.write(`${JSON.stringify(event)}\n`);
}

process.on("unhandledRejection", (reason) => report({ event: "escaped", reason: String(reason) }));

let failures = 0;
const backend = LmdbBackend.open({
  directory: process.argv[2]!,
  commitTimeoutMs: Number(process.argv[3]),
  timers: {
    after: (delayMs, callback) => {
      const timer = setTimeout(callback, delayMs);
      return { cancel: () => clearTimeout(timer) };
    },
    soon: (callback) => {
      const immediate = setImmediate(callback);
      return { cancel: () => clearImmediate(immediate) };
    },
  },
  onFailure: (error) =>
    report({ event: "failure", code: error.code, text: error.message, count: ++failures }),
});
report({ event: "open", durable: backend.durableAppliedIndex });

async function commitAll(): Promise<void> {
  for (let i = 1; i <= COMMITS; i++) {
    backend.putRevision(i + 1, 0, false, new Uint8Array(3000).fill(i));
    backend.setApplied({ index: i, term: 1, confState: null });
    const error = await new Promise<Error | null>((resolve) => backend.flush(resolve));
    if (error !== null) break;
  }
  let rejected = "";
  try {
    backend.putRevision(1000, 0, false, new Uint8Array(1));
  } catch (error) {
    rejected = (error as { code: string }).code;
  }
  // Unhandled rejections are reported at the end of the event-loop iteration.
  await new Promise((resolve) => setImmediate(resolve));
  report({ event: "end", durable: backend.durableAppliedIndex, rejected });
  // Skip graceful shutdown, because LMDB's in-memory state is unreliable after an error.
  process.kill(process.pid, "SIGKILL");
}

process.stdin.once("data", () => {
  commitAll().catch((error: unknown) => report({ event: "escaped", reason: String(error) }));
});

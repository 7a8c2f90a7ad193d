// Runs one test file on a range of seeds, in a child process.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { text } from "node:stream/consumers";

const LOG_LINES = 100;

/** Resolves with `passed`, `failed` or `skipped`, and the details of the last two. */
export async function runBatch({ file, pattern, seeds, timeoutMs }) {
  const args = [
    "--test",
    "--test-reporter=spec",
    "--test-reporter-destination=stderr",
    `--test-reporter=${new URL("../test-counter.mjs", import.meta.url)}`,
    "--test-reporter-destination=stdout",
    ...(pattern === undefined ? [] : [`--test-name-pattern=${pattern}`]),
    file,
  ];
  // A nested runner would run no file if it inherited NODE_TEST_CONTEXT.
  const env = { ...process.env, KVORUM_SEEDS: seeds, NODE_TEST_CONTEXT: undefined };
  // The process group includes the members that the test starts.
  const child = spawn(process.execPath, args, { env, detached: true });
  const kill = () => process.kill(-child.pid, "SIGKILL");
  const timer = setTimeout(kill, timeoutMs);
  process.on("exit", kill);
  const output = Promise.all([text(child.stdout), text(child.stderr)]);
  const [status, signal] = await once(child, "exit");
  clearTimeout(timer);
  process.off("exit", kill);
  const [counts, report] = await output;
  if (status !== 0) {
    // The message of a crash is only in the process's own output, which precedes the summary.
    const [log, summary = ""] = report.split("failing tests:");
    const failing = `${log.split("\n").slice(-LOG_LINES).join("\n")}${summary}`;
    const cause = signal === null ? "" : `stopped by ${signal}; the timeout is ${timeoutMs} ms`;
    return { outcome: "failed", details: failing + cause };
  }
  const { passed, skips } = JSON.parse(counts);
  if (skips.length > 0) return { outcome: "skipped", details: skips[0].reason };
  return passed > 0 ? { outcome: "passed" } : { outcome: "failed", details: "no test ran" };
}

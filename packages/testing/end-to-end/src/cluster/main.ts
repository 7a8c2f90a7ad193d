/**
 * Runs soak tests on real clusters. By default, members are killed under load. With `--pauses`,
 * they are suspended for up to a minute instead. `--storage-minutes` runs the storage soak test
 * (storage-soak.ts), and `--overlap-minutes` injects overlapping faults into three Kvorum members.
 *
 *   node packages/testing/end-to-end/src/cluster/main.ts [--members kvorum,kvorum,go] [--seed N]
 *     [--cycles N | --pauses N [--longest-seconds N] | --storage-minutes N | --overlap-minutes N]
 *     [--limit-seconds N]
 *
 * `--members` lists the binary that each member runs: kvorum, or go for the etcd on PATH. The run
 * fails if it takes longer than `--limit-seconds`.
 */

import { parseArgs } from "node:util";
import { clusterPrograms, messageOf, type ProgramKind } from "@kvorum/testkit";
import { recoveryText, runCrashes } from "./crash-run.ts";
import { runOverlappingFaults } from "./overlapping-faults.ts";
import { runPauses } from "./pause-run.ts";
import { runStorageSoak } from "./storage-soak.ts";

/**
 * The guaranteed 99th percentile of the recovery time with the default timeouts:
 * docs/spec/reliability.md 7.
 */
const RECOVERY_P99_LIMIT_MS = 2500;

async function main(): Promise<void> {
  const { values } = parseArgs({
    options: {
      members: { type: "string", default: "kvorum,kvorum,kvorum" },
      cycles: { type: "string", default: "300" },
      pauses: { type: "string" },
      "longest-seconds": { type: "string", default: "60" },
      "storage-minutes": { type: "string" },
      "overlap-minutes": { type: "string" },
      seed: { type: "string", default: "1" },
      "limit-seconds": { type: "string", default: "3600" },
    },
  });
  const programs = clusterPrograms(values.members.split(",").map(kindOf));
  const limitMs = 1000 * Number(values["limit-seconds"]);
  const timer = setTimeout(() => {
    process.stderr.write(`not done in ${values["limit-seconds"]} s\n`);
    process.exit(1);
  }, limitMs);
  const log = (line: string): void => void process.stdout.write(`${line}\n`);
  const seed = Number(values.seed);
  if (values["storage-minutes"] !== undefined) {
    const durationMs = 60_000 * Number(values["storage-minutes"]);
    if (!(durationMs > 0)) throw new Error("--storage-minutes must be a positive number");
    log(JSON.stringify(await runStorageSoak({ programs, seed, durationMs, log })));
    clearTimeout(timer);
    return;
  }
  if (values["overlap-minutes"] !== undefined) {
    const minutes = Number(values["overlap-minutes"]);
    if (!(Number.isInteger(minutes) && minutes > 0)) {
      throw new Error("--overlap-minutes must be a positive integer");
    }
    // Each minute has its own cluster and seed, so that a history is small enough to be checked.
    const [command] = clusterPrograms(["kvorum"]);
    for (let next = seed; next < seed + minutes; next++) {
      const counts = await runOverlappingFaults({
        command: command!,
        seed: next,
        durationMs: 60_000,
      });
      log(`seed ${next}: ${JSON.stringify(counts)}`);
    }
    clearTimeout(timer);
    return;
  }
  if (values.pauses !== undefined) {
    const longestMs = 1000 * Number(values["longest-seconds"]);
    const paused = await runPauses({
      programs,
      seed,
      longestMs,
      log,
      pauses: Number(values.pauses),
    });
    clearTimeout(timer);
    log(JSON.stringify(paused));
    return;
  }
  const result = await runCrashes({ programs, seed, cycles: Number(values.cycles), log });
  clearTimeout(timer);
  const { recoveriesMs, elapsedMs, ...counts } = result;
  process.stdout.write(
    `${(elapsedMs / 1000).toFixed(1)} s: ${JSON.stringify(counts)}\n${recoveryText(recoveriesMs)}\n`,
  );
  const p99 = [...recoveriesMs].sort((a, b) => a - b)[Math.ceil(0.99 * recoveriesMs.length) - 1];
  if (p99 !== undefined && p99 > RECOVERY_P99_LIMIT_MS) {
    throw new Error(`recovery p99 ${p99.toFixed(0)} ms is over ${RECOVERY_P99_LIMIT_MS} ms`);
  }
}

function kindOf(text: string): ProgramKind {
  if (text === "kvorum" || text === "go") return text;
  throw new Error(`--members: kvorum or go, not ${text}`);
}

try {
  await main();
} catch (error) {
  // Exit explicitly: the timer for --limit-seconds is still pending.
  process.stderr.write(`${messageOf(error)}\n`, () => process.exit(1));
}

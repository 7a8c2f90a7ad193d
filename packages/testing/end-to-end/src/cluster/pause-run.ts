/**
 * Suspends one, two or all members of a cluster under load with SIGSTOP, for up to a minute. This
 * simulates a paused container, a sleeping laptop or a VM migration. After resuming, the members
 * must serve again: no member exits, no store is marked as suspect, no acknowledged write is lost,
 * and the whole history is linearizable.
 */

import { existsSync } from "node:fs";
import { join } from "node:path";
import { assert, SeededRandom } from "@kvorum/base";
import {
  type Cluster,
  type ClusterMember,
  HANG_LIMIT_MS,
  messageOf,
  pause,
  type ServerCommand,
  withCluster,
} from "@kvorum/testkit";
import type { ClusterLoad } from "./cluster-load.ts";
import { nextCommittedWriteMs } from "./leader-loss.ts";
import { runRecorded } from "./recorded-run.ts";

export interface PauseRunOptions {
  /** One command per member. */
  readonly programs: readonly ServerCommand[];
  readonly seed: number;
  /** Total number of pauses, counting each paused member separately. */
  readonly pauses: number;
  /** Maximum pause duration. The minimum is one second. */
  readonly longestMs: number;
  readonly log?: (line: string) => void;
}

export interface PauseRunResult {
  readonly pauses: number;
  readonly pausedMs: number;
  readonly done: number;
  readonly unknown: number;
  /** The longest time from resuming the members to the next committed write. */
  readonly longestRecoveryMs: number;
}

const SHORTEST_MS = 1000;
/**
 * Delay between a client's requests. Keeps the load low enough to run for an hour alongside other
 * work.
 */
const REST_MS = 40;
/**
 * Number of pauses after which a new cluster is started. This keeps each history small enough to be
 * checked as a whole.
 */
const PAUSES_OF_A_CLUSTER = 8;
/** Number of requests that a majority must serve while the other members are paused. */
const CONCURRENT_RESPONSES = 20;
/** Marker file that makes the next startup rewrite the store. */
const SUSPECT_MARKER = "member/snap/kvorum.mdb.suspect";

/** @throws Error naming the seed, the pause and the violation. */
export async function runPauses(options: PauseRunOptions): Promise<PauseRunResult> {
  const totals = { pauses: 0, pausedMs: 0, done: 0, unknown: 0, longestRecoveryMs: 0 };
  for (let part = 0; totals.pauses < options.pauses; part++) {
    const seed = options.seed + part;
    const pauses = Math.min(PAUSES_OF_A_CLUSTER, options.pauses - totals.pauses);
    await withCluster({ programs: options.programs }, async (cluster) => {
      const random = new SeededRandom(seed);
      let done = 0;
      try {
        const result = await runRecorded(cluster, { seed, restMs: REST_MS }, async (load) => {
          while (done < pauses) {
            await load.waitForResponses(50 + random.below(200), HANG_LIMIT_MS);
            const victims = chooseVictims(cluster, random).slice(0, pauses - done);
            const lengthsMs = victims.map(
              () => SHORTEST_MS + random.below(options.longestMs - SHORTEST_MS + 1),
            );
            const recoveryMs = await pauseMembers(cluster, { load, victims, lengthsMs });
            done += victims.length;
            totals.pausedMs += lengthsMs.reduce((sum, ms) => sum + ms, 0);
            totals.longestRecoveryMs = Math.max(totals.longestRecoveryMs, recoveryMs);
            options.log?.(pauseText(victims, lengthsMs, recoveryMs));
          }
        });
        totals.done += result.done;
        totals.unknown += result.unknown;
      } catch (error) {
        const text = `seed ${seed}, after ${done} of ${pauses} pauses: ${messageOf(error)}`;
        throw new Error(text, { cause: error });
      }
    });
    totals.pauses += pauses;
    options.log?.(`${totals.pauses} of ${options.pauses} pauses, ${totals.done} requests answered`);
  }
  return totals;
}

/**
 * Picks the members to pause. Four in six rounds pause one member, and the other rounds pause two
 * members or all of them.
 */
function chooseVictims(cluster: Cluster, random: SeededRandom): ClusterMember[] {
  const members = [...cluster.up];
  const roll = random.below(6);
  const count = roll < 4 ? 1 : roll === 4 ? 2 : members.length;
  const victims: ClusterMember[] = [];
  while (victims.length < count && members.length > 0) {
    victims.push(...members.splice(random.below(members.length), 1));
  }
  return victims;
}

/**
 * Pauses and resumes `victims`. Resolves with the time between resuming the last victim and the
 * next committed write.
 */
async function pauseMembers(
  cluster: Cluster,
  options: {
    readonly load: ClusterLoad;
    readonly victims: readonly ClusterMember[];
    readonly lengthsMs: readonly number[];
  },
): Promise<number> {
  const { load, victims, lengthsMs } = options;
  const pids = cluster.present.map((member) => member.pid);
  for (const member of victims) member.pause();
  const resumed = victims.map(async (member, i) => {
    await pause(lengthsMs[i]!);
    member.resume();
  });
  const majority = Math.floor(cluster.present.length / 2) + 1;
  const isServed = cluster.up.length >= majority;
  await Promise.all([
    ...resumed,
    ...(isServed ? [load.waitForResponses(CONCURRENT_RESPONSES, HANG_LIMIT_MS)] : []),
  ]);
  const survivors = cluster.up;
  const recoveryMs = await nextCommittedWriteMs(load, { survivors, sinceMs: performance.now() });
  await cluster.allServing(HANG_LIMIT_MS);
  cluster.present.forEach((member, i) => {
    assert(member.pid !== null && member.pid === pids[i], `${member.label} ended after a pause`);
    const marker = join(member.dataDirectory, SUSPECT_MARKER);
    assert(!existsSync(marker), `${member.label} would write its store again at the next start`);
  });
  return recoveryMs;
}

function pauseText(
  victims: readonly ClusterMember[],
  lengthsMs: readonly number[],
  recoveryMs: number,
): string {
  const pauses = victims.map((one, i) => `${one.name} ${(lengthsMs[i]! / 1000).toFixed(1)} s`);
  return `paused ${pauses.join(", ")}; next write after ${recoveryMs.toFixed(0)} ms`;
}

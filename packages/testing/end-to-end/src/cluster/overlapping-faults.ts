/**
 * Injects all kinds of faults concurrently into a cluster under load, and checks the history. Each
 * kind has its own seeded schedule, so a kill can hit a member that is partitioned, defragmenting or
 * installing a snapshot. The load also compacts, and competes for a lock of the Lock service.
 */

import { assert, type Random, SeededRandom } from "@kvorum/base";
import {
  type ClusterMember,
  HANG_LIMIT_MS,
  messageOf,
  NamespaceNetwork,
  pause,
  type ServerCommand,
  withCluster,
} from "@kvorum/testkit";
import { jumpClock, withJumpingClock } from "../faults/clock-jumps.ts";
import { type FaultScene, networkFaults } from "./fault-schedule.ts";
import { LockServiceClient } from "./lock-service-client.ts";
import { replaceMember } from "./member-replacement.ts";
import { runRecorded } from "./recorded-run.ts";

export interface OverlapOptions {
  readonly command: ServerCommand;
  readonly seed: number;
  /** No new fault starts after this time, unless its kind has not occurred yet. */
  readonly durationMs: number;
}

interface Target extends FaultScene {
  readonly voters: ClusterMember[];
  readonly random: Random;
}

const VOTERS = 3;
/** The number of namespaces, which limits the number of replacements. */
const MAX_MEMBERS = 9;
const LOCK_CLIENTS = 3;
/** The short log makes lagging members need snapshots. The strict check would reject most changes. */
const FLAGS = [
  "--snapshot-count=300",
  "--snapshot-catchup-entries=50",
  "--strict-reconfig-check=false",
];
/** The longest delay between two faults of one kind. A quorum exists for about half of the time. */
const MAX_DELAY_MS = 9_000;
/** Up to twice the longest election timeout. */
const MAX_FAULT_MS = 4_000;

const pickVoter = ({ voters, random }: Target): ClusterMember =>
  voters[random.below(voters.length)]!;

/** Each function injects and clears one fault. It returns false if it found no suitable target. */
const FAULTS: Readonly<Record<string, (target: Target) => Promise<boolean>>> = {
  async network(target) {
    const heal = await networkFaults[target.random.below(networkFaults.length)]!.begin(target);
    await pause(target.random.below(MAX_FAULT_MS));
    await heal();
    return true;
  },
  async kill(target) {
    const member = pickVoter(target);
    assert(member.pid !== null, `${member.label} exited by itself`);
    await member.kill();
    await pause(target.random.below(MAX_FAULT_MS / 2));
    if (!member.isRemoved) member.launch();
    return true;
  },
  async pause(target) {
    const member = pickVoter(target);
    if (!member.isUp) return false;
    member.pause();
    await pause(target.random.below(MAX_FAULT_MS));
    member.resume();
    return true;
  },
  async "clock jump"(target) {
    const member = pickVoter(target);
    const { pid } = member;
    // The signal would terminate a process that has not yet installed its handler.
    const status = await member.status().catch(() => null);
    if (status === null || pid === null || member.pid !== pid) return false;
    jumpClock(pid);
    return true;
  },
  async defragmentation(target) {
    using client = await pickVoter(target)
      .connect()
      .catch(() => null);
    const options = { timeoutMs: MAX_FAULT_MS };
    const done = client?.invoke("Maintenance/Defragment", {}, options);
    // Another fault may interrupt it.
    return (await done?.catch(() => undefined)) !== undefined;
  },
  async replacement(target) {
    if (target.cluster.members.length === MAX_MEMBERS) return false;
    await replaceMember(target, target.voters, target.random);
    return true;
  },
};

/**
 * Runs one cluster, and returns the numbers of faults by kind, of acquired locks and of requests.
 * @throws Error naming the seed and the violation.
 */
export async function runOverlappingFaults(
  options: OverlapOptions,
): Promise<Record<string, number>> {
  const { seed } = options;
  const programs = Array.from({ length: VOTERS }, () => withJumpingClock(options.command));
  using network = NamespaceNetwork.create(MAX_MEMBERS);
  return await withCluster({ programs, network, flags: FLAGS }, async (cluster) => {
    let counts: Record<string, number> = {};
    const { done, unknown } = await runRecorded(cluster, { seed, restMs: 40 }, async (load) => {
      counts = await injectAll({ cluster, network, load }, options);
    });
    for (const { pid, label } of cluster.present) assert(pid !== null, `${label} exited by itself`);
    return { ...counts, done, unknown };
  }).catch((error: unknown) => {
    throw new Error(`seed ${seed}: ${messageOf(error)}`, { cause: error });
  });
}

async function injectAll(
  scene: FaultScene,
  options: OverlapOptions,
): Promise<Record<string, number>> {
  const voters = [...scene.cluster.members];
  const seeds = new SeededRandom(options.seed);
  const newTarget = (): Target => ({
    ...scene,
    voters,
    random: new SeededRandom(seeds.below(2 ** 30)),
  });
  const counts: Record<string, number> = {};
  const stop = new AbortController();
  const errors: unknown[] = [];
  const stopOnError = (error: unknown): void => {
    errors.push(error);
    stop.abort();
  };

  const lockClients = Array.from({ length: LOCK_CLIENTS }, () => new LockServiceClient(scene.load));
  const locking = lockClients.map((client) => {
    const target = newTarget();
    return client.run(() => pickVoter(target), stop.signal).catch(stopOnError);
  });
  const endMs = performance.now() + options.durationMs;
  const repeat = async (kind: string, target: Target): Promise<void> => {
    for (counts[kind] = 0; !stop.signal.aborted;) {
      await pause(target.random.below(MAX_DELAY_MS));
      const overtimeMs = performance.now() - endMs;
      if (overtimeMs > 0 && counts[kind] > 0) return;
      assert(overtimeMs < HANG_LIMIT_MS, `no ${kind} succeeded`);
      if (await FAULTS[kind]!(target)) counts[kind]++;
    }
  };
  await Promise.all(
    Object.keys(FAULTS).map((kind) => repeat(kind, newTarget()).catch(stopOnError)),
  );
  if (errors.length === 0) await scene.load.waitForResponses(200, HANG_LIMIT_MS).catch(stopOnError);
  stop.abort();
  await Promise.all(locking);
  if (errors.length > 0) throw errors[0];
  const locks = lockClients.reduce((sum, { acquiredCount }) => sum + acquiredCount, 0);
  assert(locks > 0, "no client acquired the lock");
  return { ...counts, locks };
}

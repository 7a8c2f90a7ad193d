/**
 * `--join-after-damage`. The member has failed to start, so it does not vote. Its data stays in place
 * until the others have committed its removal, and it stops if they are shown to lack its writes.
 */

import { join } from "node:path";
import { formatSize, messageOf } from "@kvorum/base";
import { type Examination, examine, StoppedFiles } from "@kvorum/offline";
import type { DamageHost } from "@kvorum/server/extension";
import { NodeFileSystem, openDataDirectory, RollbackMark } from "@kvorum/storage";
import { cluster, pause } from "@kvorum/transport";
import { ClusterApi } from "./cluster-api.ts";
import { DamagedData } from "./damaged-data.ts";
import type { Flags } from "./flags.ts";
import { JoinError, TransientError, waitLogger } from "./join-error.ts";
import {
  MIN_DAMAGE_INTERVAL_MS,
  RETRY_INTERVAL_MS,
  ROLLBACK_WAIT_MS,
  WAL_RESERVE_BYTES,
} from "./limits.ts";
import { neededBytes, readOthers, requireNotBehind } from "./other-members.ts";
import { describe, nextJoinStep } from "./plan.ts";

type Host = DamageHost<Flags>;

const fileSystem = new NodeFileSystem();
const MOVED = "moved the data of the damaged member aside; joining again";

/** @throws JoinError; StorageError */
export async function replaceDamaged(host: Host): Promise<boolean> {
  const { clock, config, corruption, flags, log } = host;
  if (!flags["join-after-damage"] || config.inMemory || config.forceNewCluster) return false;
  const data = new DamagedData(fileSystem, config);
  if (fileSystem.status(join(data.dataDirectory, "member")) === null) return false;
  const directory = openDataDirectory({
    fileSystem,
    path: data.dataDirectory,
    walDirectory: data.walDirectory,
  });
  try {
    const resumed = data.resume(directory);
    if (resumed !== null) {
      log.warn(MOVED, { path: resumed });
      return true;
    }
    const hasLostWal = directory.stores === "lmdb" && !directory.hasWal;
    if (corruption !== null || hasLostWal) {
      log.error("the data is damaged; replacing this member", {
        error: corruption?.message ?? `there is no WAL in ${data.walDirectory}`,
        hint: "if the other members cannot form a quorum, stop this member and run 'kvorum repair'",
      });
      requireNoRecentMove(host, data);
      await awaitRemoval(host, data, await examineData(data), () => true);
    } else if (!(await removeRolledBack(host, data))) return false;
    log.warn(MOVED, { path: data.moveAside(Math.floor(clock.wallMs()), directory) });
    return true;
  } finally {
    directory.release();
  }
}

/**
 * Returns whether the cluster has removed a member whose data is suspected to be an older copy. Its
 * files are intact, so it starts in every other case: the others may need its vote.
 */
async function removeRolledBack(host: Host, data: DamagedData): Promise<boolean> {
  if (new RollbackMark(fileSystem, data.dataDirectory).read() === null) return false;
  const { clock, log } = host;
  try {
    const found = await examineData(data);
    if (found.suspicion === null) return false;
    log.error("the data is outdated; replacing this member", { error: found.suspicion });
    requireNoRecentMove(host, data);
    const deadlineMs = clock.monotonicMs() + ROLLBACK_WAIT_MS;
    await awaitRemoval(host, data, found, () => clock.monotonicMs() < deadlineMs);
    return true;
  } catch (error) {
    log.warn("this member was not replaced; starting with its data", { error: messageOf(error) });
    return false;
  }
}

function requireNoRecentMove({ clock }: Host, { lastMoveMs }: DamagedData): void {
  if (lastMoveMs === null || clock.wallMs() - lastMoveMs >= MIN_DAMAGE_INTERVAL_MS) return;
  throw new JoinError(
    `the damage has returned within a day of the replacement at ${new Date(lastMoveMs).toISOString()}; replace the disk`,
  );
}

async function awaitRemoval(
  host: Host,
  data: DamagedData,
  found: Examination,
  mayRetry: () => boolean,
): Promise<void> {
  using api = new ClusterApi(host.flags);
  const logWait = waitLogger(host.log, host.clock, "waiting for the cluster to remove this member");
  for (;;) {
    try {
      return await remove(host, api, data, found);
    } catch (error) {
      if (!(error instanceof TransientError && mayRetry())) throw error;
      logWait(error.message);
      await pause(RETRY_INTERVAL_MS, undefined, host.timers);
    }
  }
}

/** Idempotent, so that it can be retried after a lost response or a restart. */
async function remove(
  { config, log }: Host,
  api: ClusterApi,
  data: DamagedData,
  { identity, committed }: Examination,
): Promise<void> {
  if (identity === null) throw new JoinError("the member's ID is lost; run 'kvorum repair'");
  const { clusterId, memberId } = identity;
  const { header, members } = await api.call(cluster.memberList, { linearizable: true });
  if (header?.clusterId !== clusterId) {
    throw new JoinError(`the --join URLs belong to another cluster than ${clusterId.toString(16)}`);
  }
  const local = members.find(({ ID }) => ID === memberId);
  const peerUrls = config.initialAdvertisePeerUrls.map(({ text }) => text);
  if (local !== undefined && !local.peerURLs.some((url) => peerUrls.includes(url))) {
    throw new JoinError(
      `the data belongs to member ${describe(local)}, whose peer URLs differ from --initial-advertise-peer-urls`,
    );
  }
  // The removal cannot be undone, so check first that the join can follow.
  nextJoinStep(
    members.filter((member) => member !== local),
    { name: config.name, peerUrls, replaces: "" },
  );
  const others = await readOthers(api, members, identity);
  requireSpace(data.dataDirectory, (await neededBytes(api, others)) + WAL_RESERVE_BYTES);
  requireSpace(data.walDirectory, WAL_RESERVE_BYTES);
  if (local === undefined) return;
  requireNotBehind(others, committed.index);
  await api.call(cluster.memberRemove, { ID: memberId });
  log.warn("the cluster has removed the damaged member", { member: describe(local) });
}

function requireSpace(directory: string, sizeBytes: number): void {
  const freeBytes = fileSystem.freeBytes(directory);
  if (freeBytes >= sizeBytes) return;
  throw new JoinError(
    `not enough space in ${directory}: a new copy needs ${formatSize(sizeBytes)}, but ${formatSize(freeBytes)} are free`,
  );
}

async function examineData({ dataDirectory, walDirectory }: DamagedData): Promise<Examination> {
  using files = new StoppedFiles(dataDirectory, walDirectory, fileSystem);
  return await examine(files);
}

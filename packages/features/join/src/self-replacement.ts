/**
 * `--join-after-damage`. The member has failed to start, so it does not vote. Its data stays in place
 * until the others have committed its removal, which proves that they hold every acknowledged write.
 */

import { join } from "node:path";
import { formatSize } from "@kvorum/base";
import { cluster, maintenance, pause } from "@kvorum/client";
import { etcdserverpb } from "@kvorum/proto";
import type { DamageHost } from "@kvorum/server-core/extension";
import {
  LogSurvey,
  type MemberIdentity,
  NodeFileSystem,
  openDataDirectory,
  readIdentity,
} from "@kvorum/storage";
import { ClusterApi } from "./cluster-api.ts";
import { DamagedData } from "./damaged-data.ts";
import type { Flags } from "./flags.ts";
import { JoinError, TransientError, waitLogger } from "./join-error.ts";
import { MIN_DAMAGE_INTERVAL_MS, RETRY_INTERVAL_MS, WAL_RESERVE_BYTES } from "./limits.ts";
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
    const resumed = data.resume();
    if (resumed !== null) {
      log.warn(MOVED, { path: resumed });
      return true;
    }
    const hasLostWal = directory.stores === "lmdb" && !directory.hasWal;
    if (corruption === null && !hasLostWal) return false;
    log.error("the data is damaged; replacing this member", {
      error: corruption?.message ?? `there is no WAL in ${data.walDirectory}`,
      hint: "if the other members cannot form a quorum, stop this member and run 'kvorum repair'",
    });
    const { lastMoveMs } = data;
    if (lastMoveMs !== null && clock.wallMs() - lastMoveMs < MIN_DAMAGE_INTERVAL_MS) {
      throw new JoinError(
        `the damage has returned within a day of the replacement at ${new Date(lastMoveMs).toISOString()}; replace the disk`,
      );
    }
    await awaitRemoval(host, data);
    log.warn(MOVED, { path: data.moveAside(Math.floor(clock.wallMs())) });
    return true;
  } finally {
    directory.release();
  }
}

async function awaitRemoval(host: Host, data: DamagedData): Promise<void> {
  const identity = identityOf(data);
  using api = new ClusterApi(host.flags);
  const logWait = waitLogger(host.log, host.clock, "waiting for the cluster to remove this member");
  for (;;) {
    try {
      return await remove(host, api, data, identity);
    } catch (error) {
      if (!(error instanceof TransientError)) throw error;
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
  { clusterId, memberId }: MemberIdentity,
): Promise<void> {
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
  const { dbSize } = await api.call(maintenance.status, {});
  requireSpace(data.dataDirectory, dbSize + WAL_RESERVE_BYTES);
  requireSpace(data.walDirectory, WAL_RESERVE_BYTES);
  if (local === undefined) return;
  await api.call(cluster.memberRemove, { ID: memberId });
  log.warn("the cluster has removed the damaged member", { member: describe(local) });
}

function requireSpace(directory: string, neededBytes: number): void {
  const freeBytes = fileSystem.freeBytes(directory);
  if (freeBytes >= neededBytes) return;
  throw new JoinError(
    `not enough space in ${directory}: a new copy needs ${formatSize(neededBytes)}, but ${formatSize(freeBytes)} are free`,
  );
}

function identityOf({ dataDirectory, walDirectory: directory }: DamagedData): MemberIdentity {
  const survey = LogSurvey.read({ fileSystem, directory });
  let step = survey.next();
  while (step.done !== true) step = survey.next();
  if (step.value.metadata !== null) {
    const { ClusterID, NodeID } = etcdserverpb.decodeMetadata(step.value.metadata);
    return { clusterId: ClusterID, memberId: NodeID };
  }
  const recorded = readIdentity(fileSystem, dataDirectory);
  if (recorded === null) throw new JoinError("the member's ID is lost; run 'kvorum repair'");
  return recorded;
}

/**
 * Converts a survivor of a lost quorum into the only voter of its cluster, in place:
 *
 * 1. The intent file is written. A crash before this point leaves the old member unchanged. After
 *    it, the next startup or `kvorum recover` repeats the remaining steps, which are idempotent.
 * 2. All entries in the log are applied, because the lost leader may have acknowledged them.
 * 3. One commit replaces the membership, and raises the revision, the index and the term.
 * 4. The log is replaced with an empty one. Step 3 is not a log entry, so every other member must
 *    start from a snapshot.
 * 5. The intent file is removed.
 *
 * docs/spec/apply.md 9.2.
 */

import { assert, CorruptionError } from "@kvorum/base";
import { etcdserverpb, raftpb } from "@kvorum/proto";
import { type Backend, dataLayout, fastCrc32c, OFFLINE_GATE, replaceLog } from "@kvorum/storage";
import {
  encodeConfState,
  encodeSnapshotTree,
  type Members,
  readMembership,
  Store,
  writeRevisionBump,
} from "@kvorum/store";
import type { PreparationEnvironment, PreparationTask } from "./preparation-task.ts";
import { type RecoveryIntent, RecoveryIntentFile } from "./recovery-intent.ts";
import { readLogTail, type Survivor } from "./survivor.ts";

/**
 * The amount by which the revision and the index are raised. It exceeds what the lost entries can
 * have used. Clients hold revisions in their caches, and indexes in their auth tokens.
 */
export const RECOVERY_MARGIN = 1_000_000_000;
/** Some clients, such as Patroni, reject a member whose term is below one that they have seen. */
const TERM_MARGIN = 1_000_000;
/** The minimum lease TTL with the default election timeout. */
const MIN_LEASE_TTL_SECONDS = 2;
const MAX_PENDING_BYTES = 8 << 20;

interface RecoveryTask extends Pick<PreparationTask, "directory" | "snapshotFiles"> {
  readonly environment: Pick<PreparationEnvironment, "engine" | "fileSystem" | "passwordHasher">;
}

/**
 * @param newMemberId - an ID that the cluster has never used. A voter that was added in the lost
 *   entries cannot be marked as removed, and could otherwise become this member's leader.
 */
export function planRecovery(
  survivor: Omit<Survivor, "clusterVersion">,
  newMemberId: bigint,
): RecoveryIntent {
  const local = survivor.members.find(({ id }) => id === survivor.memberId);
  assert(local !== undefined, "the survivor is not in its member list");
  return {
    clusterId: survivor.clusterId,
    oldMemberId: survivor.memberId,
    newMemberId,
    name: local.name,
    peerUrls: local.peerUrls,
    index: survivor.last.index + RECOVERY_MARGIN,
    term: survivor.term + TERM_MARGIN,
  };
}

/**
 * Runs or resumes a recovery. The caller holds the data directory's lock.
 * @param salvaged - the entries to apply instead of those in the directory's log.
 * @throws StorageError; CorruptionError, before anything is changed.
 */
export async function recover(
  task: RecoveryTask,
  intent: RecoveryIntent,
  salvaged?: Iterable<raftpb.Entry>,
): Promise<void> {
  const { directory, snapshotFiles, environment } = task;
  const { engine, fileSystem, passwordHasher } = environment;
  const { clusterId, newMemberId, index, term } = intent;
  const intentFile = new RecoveryIntentFile(fileSystem, directory.snapDirectory);
  const wal = { fileSystem, directory: directory.walDirectory };
  const confState = { ...raftpb.createConfState(), voters: [newMemberId] };
  // The lost entries may have revoked tokens.
  fileSystem.remove(dataLayout(directory.path).tokensFile);

  // Failures are reported through `flush`.
  const backend = engine.open({
    logGate: OFFLINE_GATE,
    directory: directory.snapDirectory,
    onFailure() {},
  });
  try {
    const store = Store.open({
      backend,
      crc32c: fastCrc32c,
      minLeaseTtlSeconds: MIN_LEASE_TTL_SECONDS,
      quotaBackendBytes: -1,
      maxLearners: Number.POSITIVE_INFINITY,
      ...(passwordHasher === undefined ? {} : { passwordHasher }),
    });
    if (store.appliedIndex < index) {
      const entries = salvaged ?? unappliedEntries(task, store.appliedIndex);
      intentFile.write(intent);
      await applyAll(store, backend, entries);
      backend.holdCommits();
      makeSoleVoter(store, intent);
      // This is the margin, plus one revision for each entry that is known to be lost.
      writeRevisionBump(backend, store.revision + index - store.appliedIndex);
      backend.setApplied({ index, term, confState: encodeConfState(confState) });
      backend.releaseCommits();
    }
    await flush(backend);
    const data = encodeSnapshotTree(readMembership(backend));
    snapshotFiles.save({ data, metadata: { index, term, confState } });
  } catch (error) {
    backend.discardBatch();
    throw error;
  } finally {
    await backend.close();
  }

  const metadata = etcdserverpb.encodeMetadata({ NodeID: newMemberId, ClusterID: clusterId });
  replaceLog({ ...wal, metadata, snapshot: { index, term, confState } });
  snapshotFiles.removeDatabasesBelow(index);
  snapshotFiles.purge(1);
  intentFile.remove();
}

function unappliedEntries(
  { directory, environment }: RecoveryTask,
  appliedIndex: number,
): raftpb.Entry[] {
  const { entries, start } = readLogTail({
    fileSystem: environment.fileSystem,
    directory: directory.walDirectory,
  });
  if (appliedIndex >= start.index) return entries;
  throw new CorruptionError(
    `the database ends at index ${appliedIndex}, before the log's start at ${start.index}; ` +
      "if the member was installing a snapshot, start it once to complete the installation",
    { file: directory.snapDirectory, offset: -1 },
  );
}

async function applyAll(store: Store, backend: Backend, entries: Iterable<raftpb.Entry>) {
  for (const { Index: index, Term: term, Type: type, Data: data } of entries) {
    if (index <= store.appliedIndex) continue;
    const { confChange, error } = store.apply({ index, term, type, data }, { nowMs: 0 });
    if (confChange !== null && error !== null) {
      removeUnlisted(store.members, raftpb.decodeConfChange(data!));
    }
    // Without its compactions, a long log would make the store exceed its quota.
    do {
      if (backend.pendingBytes > MAX_PENDING_BYTES) await flush(backend);
    } while (store.runCompactionSlice());
  }
}

/**
 * The cluster's `--max-learners` is unknown here, so the cluster may have accepted an addition that
 * this replay rejects. Such a member must stop too, and its later entries must be ignored.
 */
function removeUnlisted(members: Members, change: raftpb.ConfChange): void {
  if (members.get(change.nodeId) !== undefined) return;
  members.applyConfChange({ ...change, type: raftpb.ConfChangeType.ConfChangeRemoveNode });
}

function makeSoleVoter({ alarms, members }: Store, intent: RecoveryIntent): void {
  const { oldMemberId, newMemberId: id } = intent;
  // The last entries may have changed the survivor's URLs, or removed it.
  const { name, peerUrls } = members.get(oldMemberId) ?? intent;
  members.replace({
    members: [{ id, name, peerUrls, clientUrls: [], isLearner: false }],
    removedIds: [...members.removedIds, ...members.list.map((member) => member.id)],
    clusterVersion: members.clusterVersion,
  });
  // An alarm with ID 0 concerns the whole cluster.
  for (const alarm of alarms.list(etcdserverpb.AlarmType.NONE)) {
    if (alarm.memberID !== 0n) alarms.deactivate(alarm);
    if (alarm.memberID === oldMemberId) alarms.activate({ ...alarm, memberID: id });
  }
}

function flush(backend: Backend): Promise<void> {
  return new Promise((resolve, reject) => {
    backend.flush((error) => (error === null ? resolve() : reject(error)));
  });
}

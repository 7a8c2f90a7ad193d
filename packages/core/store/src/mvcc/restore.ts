/**
 * Restores an empty MvccStore from the backend (docs/spec/disk-format.md 6.3). This rebuilds the
 * key index, the current revision, the compacted revision and the attachments of keys to leases.
 */

import { CorruptionError, type Crc32c } from "@kvorum/base";
import { FINISHED_COMPACT_REVISION, SCHEDULED_COMPACT_REVISION } from "./compactor.ts";
import { type LoadedIndex, loadIndexCheckpoint } from "./index-checkpoint.ts";
import type { MvccStore } from "./mvcc-store.ts";
import { RecordReader } from "./record.ts";
import {
  checkRevisionKey,
  encodeRevisionKey,
  isTombstoneKey,
  mainOf,
  subOf,
} from "./revision-key.ts";

/** The compaction state stored in the backend. */
export interface StoredCompactions {
  /** The last compaction whose background deletion finished, or -1. */
  readonly finishedRevision: number;
  /** The last requested compaction. If it is above `finishedRevision`, deletion must resume. */
  readonly scheduledRevision: number;
}

/** The result of `restoreMvcc`. */
export interface RestoredMvcc extends StoredCompactions {
  /** Revision of the index checkpoint that was used; 0 if none was. */
  readonly checkpointRevision: number;
  /** Set if the checkpoint was corrupt, so that the index was rebuilt from the records. */
  readonly checkpointError: CorruptionError | null;
}

/** @throws CorruptionError if a record cannot be decoded. */
export function restoreMvcc(
  mvcc: MvccStore,
  options: { crc32c: Crc32c; hashSeed: number },
): RestoredMvcc {
  const finishedRevision = metaRevision(mvcc, FINISHED_COMPACT_REVISION);
  const scheduledRevision = metaRevision(mvcc, SCHEDULED_COMPACT_REVISION);
  const compacted = Math.max(finishedRevision, scheduledRevision);
  let loaded: LoadedIndex | null = null;
  let checkpointError: CorruptionError | null = null;
  try {
    loaded = loadIndexCheckpoint(mvcc.backend, { ...options, compactRevision: compacted });
  } catch (error) {
    if (!(error instanceof CorruptionError)) throw error;
    checkpointError = error;
  }
  const checkpointRevision = loaded?.revision ?? 0;
  if (loaded !== null) mvcc.index = loaded.index;
  const lastMain = scanRecords(mvcc, loaded === null ? 0 : checkpointRevision + 1);
  mvcc.setRevisions({
    current: Math.max(1, lastMain, checkpointRevision, compacted),
    compacted,
  });
  attachLeases(mvcc);
  return { finishedRevision, scheduledRevision, checkpointRevision, checkpointError };
}

function metaRevision(mvcc: MvccStore, key: Uint8Array): number {
  const value = mvcc.backend.get("meta", key);
  if (value === undefined) return -1;
  checkRevisionKey(value);
  return mainOf(value);
}

/**
 * Indexes all records whose main revision is at least `fromMain`. Returns the last main revision,
 * or 0 if there are no such records.
 */
function scanRecords(mvcc: MvccStore, fromMain: number): number {
  const { index, backend } = mvcc;
  const record = new RecordReader();
  let lastMain = 0;
  const start = fromMain === 0 ? new Uint8Array(0) : encodeRevisionKey(fromMain, 0);
  backend.scan("key", { start, end: null }, (key, value) => {
    checkRevisionKey(key);
    const main = mainOf(key);
    lastMain = main;
    record.read(value);
    const id = index.findOrAdd(value, record.keyStart, record.keyEnd);
    // A checkpoint may contain changes newer than its revision.
    const known = index.modRevision(id);
    if (known > main || (known === main && index.modSub(id) >= subOf(key))) return true;
    if (isTombstoneKey(key)) index.set(id, main, subOf(key), 0, 0, 0, 0);
    else if (record.keyEnd === record.keyStart) {
      // This record comes from a revision bump. etcd treats it as a key with an empty name. No
      // range can select that key, but HashKV includes it.
      index.set(id, main, subOf(key), main, 1, 0, 0);
    } else {
      index.set(
        id,
        main,
        subOf(key),
        record.createRevision,
        record.version,
        record.leaseLow,
        record.leaseHigh,
      );
    }
    return true;
  });
  return lastMain;
}

/**
 * Attaches keys to their leases. As in etcd, a key whose lease no longer exists is left unchanged.
 */
function attachLeases(mvcc: MvccStore): void {
  const { index, leases } = mvcc;
  const cursor = index.cursor({ start: new Uint8Array(0), end: null });
  for (let id = cursor.next(); id >= 0; id = cursor.next()) {
    if ((index.leaseLow(id) | index.leaseHigh(id)) === 0) continue;
    const lease = index.lease(id);
    if (leases.exists(lease)) leases.attach(lease, index.key(id));
  }
}

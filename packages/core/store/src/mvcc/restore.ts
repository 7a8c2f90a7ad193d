/**
 * Restores an empty MvccStore from the backend (docs/spec/disk-format.md 6.3). This rebuilds the
 * key index, the current revision, the compacted revision and the attachments of keys to leases.
 */

import { CorruptionError, type Crc32c, EMPTY_BYTES } from "@kvorum/base";
import type { Backend } from "../backend-port.ts";
import { FINISHED_COMPACT_REVISION, SCHEDULED_COMPACT_REVISION } from "./compactor.ts";
import { type LoadedIndex, loadIndexCheckpoint } from "./index-checkpoint.ts";
import { KeyIndex } from "./key-index.ts";
import { REBUILD_SLICE_BYTES, RECORD_COST_BYTES } from "./limits.ts";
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

/** The records from which an index is loaded. They must not change until it has been loaded. */
export type IndexSource = Pick<Backend, "get" | "scan">;

/** The result of `loadKeyIndex`. */
export interface StoredIndex extends StoredCompactions {
  readonly index: KeyIndex;
  readonly revision: number;
  /** See `MvccStore.uncheckpointedBytes`. */
  readonly uncheckpointedBytes: number;
  /** Revision of the index checkpoint that was used; 0 if none was. */
  readonly checkpointRevision: number;
  /** Set if the checkpoint was corrupt, so that the index was rebuilt from the records. */
  readonly checkpointError: CorruptionError | null;
}

/**
 * Incrementally loads the key index from its checkpoint and the later records.
 * @param options.expected - the number of records in bucket `key`, and the file to blame if a scan
 *   finds another number. If absent, the records are read in one step, which the backend checks.
 * @param options.isOnlyForHash - the index will serve only `hashKv`, which does not consult it before
 *   the first compaction. The records are then decoded, but not indexed.
 * @throws CorruptionError if a record is missing or cannot be decoded.
 */
export function* loadKeyIndex(
  source: IndexSource,
  options: {
    crc32c: Crc32c;
    hashSeed: number;
    expected?: { count: number; file: string };
    isOnlyForHash?: boolean;
  },
): Generator<void, StoredIndex> {
  const finishedRevision = metaRevision(source, FINISHED_COMPACT_REVISION);
  const scheduledRevision = metaRevision(source, SCHEDULED_COMPACT_REVISION);
  const compacted = Math.max(finishedRevision, scheduledRevision);
  let loaded: LoadedIndex | null = null;
  let checkpointError: CorruptionError | null = null;
  try {
    loaded = yield* loadIndexCheckpoint(source, { ...options, compactRevision: compacted });
  } catch (error) {
    if (!(error instanceof CorruptionError)) throw error;
    checkpointError = error;
  }
  const checkpointRevision = loaded?.revision ?? 0;
  const index = loaded?.index ?? new KeyIndex(options.hashSeed);
  const { expected, isOnlyForHash = false } = options;
  const target = isOnlyForHash && compacted < 0 ? null : index;
  const totals = { lastMain: 0, count: 0, bytes: 0 };
  const sliceBytes = expected === undefined ? Number.POSITIVE_INFINITY : REBUILD_SLICE_BYTES;
  const maxCount = expected?.count ?? Number.POSITIVE_INFINITY;
  let start: Uint8Array | null =
    loaded === null ? EMPTY_BYTES : encodeRevisionKey(checkpointRevision + 1, 0);
  while (start !== null && totals.count <= maxCount) {
    start = scanRecords(source, target, { start, sliceBytes, totals, crc32c: options.crc32c });
    yield;
  }
  // A corrupt branch page can hide records, or lead a slice back to earlier ones.
  if (expected && (loaded === null ? totals.count !== maxCount : totals.count > maxCount)) {
    const what = `bucket key has ${totals.count} records, expected ${maxCount}`;
    throw new CorruptionError(what, { file: expected.file, offset: -1 });
  }
  return {
    index,
    revision: Math.max(1, totals.lastMain, checkpointRevision, compacted),
    uncheckpointedBytes: totals.bytes,
    finishedRevision,
    scheduledRevision,
    checkpointRevision,
    checkpointError,
  };
}

export function restoreMvcc(mvcc: MvccStore, stored: StoredIndex): void {
  mvcc.index = stored.index;
  mvcc.uncheckpointedBytes = stored.uncheckpointedBytes;
  const compacted = Math.max(stored.finishedRevision, stored.scheduledRevision);
  mvcc.setRevisions({ current: stored.revision, compacted });
  mvcc.digests.reset(stored.revision, stored.index.digest);
  attachLeases(mvcc);
}

function metaRevision(source: IndexSource, key: Uint8Array): number {
  const value = source.get("meta", key);
  if (value === undefined) return -1;
  checkRevisionKey(value);
  return mainOf(value);
}

/**
 * Indexes a slice of the records and adds them to `totals`. Returns the start of the next slice, or
 * null if no record remains.
 */
function scanRecords(
  source: IndexSource,
  index: KeyIndex | null,
  slice: {
    start: Uint8Array;
    sliceBytes: number;
    totals: { lastMain: number; count: number; bytes: number };
    crc32c: Crc32c;
  },
): Uint8Array | null {
  const { start, totals, crc32c } = slice;
  const endBytes = totals.bytes + slice.sliceBytes;
  const record = new RecordReader();
  let next: Uint8Array | null = null;
  source.scan("key", { start, end: null }, (key, value) => {
    if (totals.bytes >= endBytes) {
      next = Uint8Array.from(key);
      return false;
    }
    checkRevisionKey(key);
    const main = mainOf(key);
    totals.lastMain = main;
    totals.count++;
    totals.bytes += RECORD_COST_BYTES + value.length;
    record.read(value);
    if (index === null) return true;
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
        crc32c(value) | 0,
      );
    }
    return true;
  });
  return next;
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

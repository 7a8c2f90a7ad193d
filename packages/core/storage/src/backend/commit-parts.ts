/**
 * Transfers a batch to a worker thread for writing, because passing hundreds of thousands of
 * changes to LMDB would block the event loop for too long. The batch is sent in parts of a few
 * thousand changes each, and the worker commits all parts as one transaction.
 */

import { latin1ToBytes, type Timers } from "@kvorum/base";
import { LARGE_COMMIT_PART_BYTES, LARGE_COMMIT_PART_OPERATIONS } from "../limits.ts";
import { Batch } from "./batch.ts";
import { type BucketName, bucketNames } from "./buckets.ts";
import { LmdbEngine } from "./lmdb-engine.ts";
import type { RevisionRecords } from "./revision-records.ts";

/** Changes in plain arrays, for `postMessage`. */
export interface CommitPart {
  /**
   * The fields of the revision records, with one array per field. The records' values are
   * concatenated in `values`.
   */
  readonly mains: Float64Array<ArrayBuffer>;
  readonly subs: Int32Array<ArrayBuffer>;
  readonly tombstones: Uint8Array<ArrayBuffer>;
  readonly ends: Float64Array<ArrayBuffer>;
  readonly values: Uint8Array<ArrayBuffer>;
  /** All other changes, with latin1 keys. A null value is a deletion. */
  readonly changes: readonly (readonly [BucketName, string, Uint8Array | null])[];
}

/** A thread that writes one batch and exits. */
export interface CommitThread {
  add(part: CommitPart): void;
  /** Resolves when all added parts are durable. Rejects with LMDB's error. */
  commit(options: { readonly path: string; readonly isSynced: boolean }): Promise<void>;
}

/**
 * Sends the batch to the thread in parts, then commits the batch. Yields to the event loop before
 * each part. Resolves when the batch is durable, or rejects with LMDB's error.
 */
export async function writeOnThread(
  batch: Batch,
  thread: CommitThread,
  options: { readonly path: string; readonly isSynced: boolean; readonly timers: Timers },
): Promise<void> {
  const { path, isSynced, timers } = options;
  for (const part of partsOf(batch)) {
    // Yield before the first part too: starting the thread used up this event-loop iteration.
    await new Promise<void>((resolve) => {
      timers.soon(resolve);
    });
    thread.add(part);
  }
  await thread.commit({ path, isSynced });
}

function* partsOf(batch: Batch): Generator<CommitPart, void> {
  for (let start = 0; start < batch.revisions.count;) {
    const part = revisionsPart(batch.revisions, start);
    start += part.mains.length;
    yield part;
  }
  let changes: [BucketName, string, Uint8Array | null][] = [];
  for (const bucket of bucketNames) {
    for (const [key, value] of batch.changes(bucket)) {
      // Copy the value, or `postMessage` would clone its entire shared backing buffer.
      changes.push([bucket, key, value === null ? null : value.slice()]);
      if (changes.length < LARGE_COMMIT_PART_OPERATIONS) continue;
      yield { ...revisionColumns(0, 0), changes };
      changes = [];
    }
  }
  if (changes.length > 0) yield { ...revisionColumns(0, 0), changes };
}

/** Builds a part from as many records as fit, starting at `start`. */
function revisionsPart(records: RevisionRecords, start: number): CommitPart {
  const limit = Math.min(LARGE_COMMIT_PART_OPERATIONS, records.count - start);
  let count = 0;
  let bytes = 0;
  while (count < limit && bytes < LARGE_COMMIT_PART_BYTES)
    bytes += records.valueBytes(start + count++);
  const part = { ...revisionColumns(count, bytes), changes: [] };
  for (let i = 0, end = 0; i < count; i++) {
    const value = records.value(start + i);
    part.mains[i] = records.main(start + i);
    part.subs[i] = records.sub(start + i);
    part.tombstones[i] = Number(records.isTombstone(start + i));
    part.values.set(value, end);
    end += value.length;
    part.ends[i] = end;
  }
  return part;
}

function revisionColumns(count: number, valuesBytes: number): Omit<CommitPart, "changes"> {
  return {
    mains: new Float64Array(count),
    subs: new Int32Array(count),
    tombstones: new Uint8Array(count),
    ends: new Float64Array(count),
    values: new Uint8Array(valuesBytes),
  };
}

/** The batch as reassembled on the worker thread. */
export class ReceivedBatch {
  readonly #batch = new Batch();

  add(part: CommitPart): void {
    const batch = this.#batch;
    let start = 0;
    for (let i = 0; i < part.mains.length; i++) {
      const end = part.ends[i]!;
      const value = part.values.subarray(start, end);
      batch.putRevision(part.mains[i]!, part.subs[i]!, part.tombstones[i] === 1, value);
      start = end;
    }
    for (const [bucket, key, value] of part.changes) {
      if (value === null) batch.delete(bucket, latin1ToBytes(key));
      else batch.put(bucket, latin1ToBytes(key), value);
    }
  }

  /**
   * Writes the batch as one transaction to the store file, which this process already has open.
   * Rejects with LMDB's error.
   */
  async commit(options: { readonly path: string; readonly isSynced: boolean }): Promise<void> {
    const engine = new LmdbEngine(options);
    try {
      await engine.write(this.#batch);
    } finally {
      await engine.close();
    }
  }
}

/**
 * A batch on its way to another thread, which writes it: handing hundreds of thousands of changes to
 * the engine takes longer than the event loop may be held. It goes in parts, a few thousand changes
 * each, and becomes one transaction there.
 */

import { latin1ToBytes, type Timers } from "@kvorum/base";
import { LARGE_COMMIT_PART_BYTES, LARGE_COMMIT_PART_OPERATIONS } from "../limits.ts";
import { Batch } from "./batch.ts";
import { type BucketName, bucketNames } from "./buckets.ts";
import { LmdbEngine } from "./lmdb-engine.ts";
import type { RevisionRecords } from "./revision-records.ts";

/** Changes in plain arrays, for `postMessage`. */
export interface CommitPart {
  /** Of records of revisions; their values lie one after the other in `values`. */
  readonly mains: Float64Array<ArrayBuffer>;
  readonly subs: Int32Array<ArrayBuffer>;
  readonly tombstones: Uint8Array<ArrayBuffer>;
  readonly ends: Float64Array<ArrayBuffer>;
  readonly values: Uint8Array<ArrayBuffer>;
  /** All others, keys in latin1; null deletes. */
  readonly changes: readonly (readonly [BucketName, string, Uint8Array | null])[];
}

/** A thread that writes one batch, and ends. */
export interface CommitThread {
  add(part: CommitPart): void;
  /** Resolves when everything added is durable in the file; rejects with the engine's error. */
  commit(options: { readonly path: string; readonly isSynced: boolean }): Promise<void>;
}

/**
 * Sends the batch in parts, a turn of the event loop before each, and has it written. Resolves when it
 * is durable; rejects with the engine's error.
 */
export async function writeOnThread(
  batch: Batch,
  thread: CommitThread,
  options: { readonly path: string; readonly isSynced: boolean; readonly timers: Timers },
): Promise<void> {
  const { path, isSynced, timers } = options;
  for (const part of partsOf(batch)) {
    // Starting the thread was enough for the first turn.
    await new Promise<void>((resolve) => {
      timers.soon(resolve);
    });
    thread.add(part);
  }
  await thread.commit({ path, isSynced });
}

function* partsOf(batch: Batch): Generator<CommitPart, void> {
  for (let start = 0; start < batch.revisions.count; ) {
    const part = revisionsPart(batch.revisions, start);
    start += part.mains.length;
    yield part;
  }
  let changes: [BucketName, string, Uint8Array | null][] = [];
  for (const bucket of bucketNames) {
    for (const [key, value] of batch.changes(bucket)) {
      // Values share their memory with others, all of which would be copied.
      changes.push([bucket, key, value === null ? null : value.slice()]);
      if (changes.length < LARGE_COMMIT_PART_OPERATIONS) continue;
      yield { ...revisionColumns(0, 0), changes };
      changes = [];
    }
  }
  if (changes.length > 0) yield { ...revisionColumns(0, 0), changes };
}

/** As many records from `start` on as one part takes. */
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

/** The batch on the other side. */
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

  /** As one transaction, into the file that the process has open. Rejects with the engine's error. */
  async commit(options: { readonly path: string; readonly isSynced: boolean }): Promise<void> {
    const engine = new LmdbEngine(options);
    try {
      await engine.write(this.#batch);
    } finally {
      await engine.close();
    }
  }
}

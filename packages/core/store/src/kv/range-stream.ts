/**
 * A range in key order, as a sequence of chunks at one revision (docs/spec/api.md 3.3). Between
 * chunks the stream keeps only the key to resume from, so a slow client holds nothing in the store.
 */

import { assert, concatBytes } from "@kvorum/base";
import type { etcdserverpb } from "@kvorum/proto";
import { STREAM_CHUNK_BYTES, STREAM_FIRST_CHUNK_KEYS } from "../mvcc/limits.ts";
import type { MvccStore } from "../mvcc/mvcc-store.ts";
import { FoundRevision } from "./found-revision.ts";
import { collectOutput, countKeys, scanKeys } from "./key-scan.ts";
import { rangeTrailer } from "./range.ts";
import { planRange, type RangePlan } from "./range-plan.ts";
import { SliceBudget } from "./slice-budget.ts";

/** One chunk: a RangeResponse without its header. */
export interface RangeChunk {
  /**
   * The revision for the response header. Only the last chunk has a header, so this is 0 for all
   * other chunks.
   */
  readonly revision: number;
  readonly body: Uint8Array;
}

export class RangeStream {
  readonly #currentMvcc: () => MvccStore;
  readonly #plan: RangePlan;
  /** The target size of a chunk. */
  readonly #chunkBytes: number;
  #chunkKeys = STREAM_FIRST_CHUNK_KEYS;
  /** The next key to send; null after the last chunk. */
  #start: Uint8Array | null;
  /**
   * The revision to read. Initially the revision from the request, which is resolved when the first
   * chunk is read.
   */
  #revision: number;
  /** The revision for the response header, or 0 until the first chunk is complete. */
  #headerRevision = 0;
  #sentCount = 0;

  /**
   * The request must have passed `checkRange` and `checkRangeStream`. The stream keeps a reference
   * to it.
   * @param currentMvcc - called for each slice, because a snapshot may replace the store.
   */
  constructor(
    currentMvcc: () => MvccStore,
    request: etcdserverpb.RangeRequest,
    options: { maxRequestBytes: number },
  ) {
    this.#currentMvcc = currentMvcc;
    this.#plan = planRange(request);
    assert(this.#plan.sort === null, "a sorted range cannot be resumed from a key");
    this.#chunkBytes = Math.min(options.maxRequestBytes, STREAM_CHUNK_BYTES);
    this.#start = this.#plan.range.start;
    this.#revision = request.revision;
  }

  /**
   * Returns the next chunk, or null after the last. If the generator is abandoned, the next call
   * starts the same chunk again. @throws RequestError FutureRev, Compacted.
   */
  *nextInSlices(): Generator<void, RangeChunk | null> {
    while (this.#start !== null) {
      const mvcc = this.#currentMvcc();
      const steps = this.#readChunk(mvcc, this.#start);
      const release = mvcc.holdRevisions();
      try {
        while (mvcc === this.#currentMvcc()) {
          const step = steps.next();
          if (step.done === true) return step.value;
          yield;
        }
      } finally {
        release();
      }
    }
    return null;
  }

  /**
   * Reads one chunk incrementally. The stream's state changes only after the generator's last
   * yield.
   */
  *#readChunk(mvcc: MvccStore, start: Uint8Array): Generator<void, RangeChunk> {
    const plan = this.#plan;
    const { index, writer } = mvcc;
    const { end } = plan.range;
    const revision = mvcc.resolveRevision(this.#revision);
    const headerRevision = this.#headerRevision || mvcc.revision;
    const budget = new SliceBudget(mvcc).timed();
    const found = new FoundRevision(mvcc, budget);
    const unsent = plan.isCountOnly ? 0 : plan.limit - this.#sentCount;
    const maxKeys = Math.min(this.#chunkKeys, unsent);
    let count = 0;
    let bytes = 0;
    let next: Uint8Array | null = null;
    mvcc.counters.rangesTotal++;
    const scan = scanKeys(index, { start, end }, revision, budget, (id) => {
      if (count === maxKeys || bytes > 2 * this.#chunkBytes) {
        next = index.keyBytes(id);
        return false;
      }
      const before = writer.position;
      found.setFound(id).write(plan.isKeysOnly);
      bytes += writer.position - before;
      count++;
      return true;
    });
    const parts = yield* collectOutput(scan, writer);
    const isLast = next === null || count === unsent;
    if (isLast) {
      const rest =
        next === null ? 0 : yield* countKeys(index, { start: next, end }, revision, budget);
      const hasMore = rest > 0 && !plan.isCountOnly;
      parts.push(rangeTrailer(writer, this.#sentCount + count + rest, hasMore));
    }
    this.#start = isLast ? null : next;
    this.#revision = revision;
    this.#headerRevision = headerRevision;
    this.#sentCount += count;
    if (bytes < this.#chunkBytes / 2) this.#chunkKeys *= 2;
    else if (bytes > this.#chunkBytes * 2) this.#chunkKeys = Math.max(1, this.#chunkKeys >> 1);
    return { revision: isLast ? headerRevision : 0, body: concatBytes(parts) };
  }
}

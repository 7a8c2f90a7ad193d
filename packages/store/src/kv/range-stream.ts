/**
 * A range in chunks, at one revision, without holding more than a chunk (docs/spec/api.md 3.3). Each
 * chunk is made in slices, between which the store goes on; from one chunk to the next the stream
 * remembers only where it is.
 */

import { concatBytes } from "@kvorum/base";
import { etcdserverpb, RequestError } from "@kvorum/proto";
import { finishSteps } from "../finish-steps.ts";
import type { KeyRange } from "../mvcc/key-index.ts";
import { keyBehind, requestedRange } from "../mvcc/key-range.ts";
import { STREAM_CHUNK_BYTES, STREAM_FIRST_CHUNK_KEYS } from "../mvcc/limits.ts";
import type { MvccStore } from "../mvcc/mvcc-store.ts";
import { hasDefaultOrder, hasFilter, type RangeReader } from "./range.ts";

/** One chunk: a RangeResponse without header. */
export interface RangeChunk {
  /** For the header of the last chunk; 0 for the others, which carry none. */
  readonly revision: number;
  readonly body: Uint8Array;
}

/** Read anew for each chunk: a snapshot of the leader may replace them between two. */
export interface RangeStreamParts {
  readonly mvcc: MvccStore;
  readonly ranges: RangeReader;
}

/** What one chunk is read from. */
interface View {
  readonly mvcc: MvccStore;
  readonly revision: number;
  readonly headerRevision: number;
}

export class RangeStream {
  readonly #parts: RangeStreamParts;
  readonly #request: etcdserverpb.RangeRequest;
  /** Chunks have about as much. */
  readonly #chunkBytes: number;
  readonly #end: Uint8Array | null;
  #start: Uint8Array;
  /** 0 until the first chunk is made. */
  #revision = 0;
  #headerRevision = 0;
  #chunkKeys = STREAM_FIRST_CHUNK_KEYS;
  #sentCount = 0;
  #isDone = false;

  /**
   * `checkRange` must have passed; the request's bytes are kept.
   * @throws RequestError RangeStreamOrder, RangeStreamFilter.
   */
  constructor(
    parts: RangeStreamParts,
    request: etcdserverpb.RangeRequest,
    options: { maxRequestBytes: number },
  ) {
    if (!hasDefaultOrder(request)) throw new RequestError("RangeStreamOrder");
    if (hasFilter(request)) throw new RequestError("RangeStreamFilter");
    this.#parts = parts;
    // Without an order the target has no meaning here: chunks come in key order.
    this.#request = { ...request, sortTarget: etcdserverpb.SortTarget.KEY };
    this.#chunkBytes = Math.min(options.maxRequestBytes, STREAM_CHUNK_BYTES);
    const range = requestedRange(request.key, request.rangeEnd);
    this.#start = range.start;
    this.#end = range.end;
  }

  /** The next chunk, or null behind the last. @throws RequestError FutureRev, Compacted. */
  next(): RangeChunk | null {
    return finishSteps(this.nextInSlices());
  }

  /**
   * The same, while the store goes on. A chunk that is given up half-way is made anew by the next
   * call.
   */
  *nextInSlices(): Generator<void, RangeChunk | null> {
    while (!this.#isDone) {
      const { mvcc } = this.#parts;
      const isFirst = this.#revision === 0;
      const view: View = {
        mvcc,
        revision: mvcc.resolveRevision(isFirst ? this.#request.revision : this.#revision),
        headerRevision: isFirst ? mvcc.revision : this.#headerRevision,
      };
      const release = mvcc.holdRevisions();
      try {
        const isChunked = !this.#request.countOnly && this.#request.rangeEnd.length > 0;
        const chunk = yield* isChunked ? this.#readChunk(view) : this.#readWhole(view);
        if (chunk === null) continue;
        this.#revision = view.revision;
        this.#headerRevision = view.headerRevision;
        return chunk;
      } finally {
        release();
      }
    }
    return null;
  }

  /** A single key, or a count; null where the store was replaced meanwhile. */
  *#readWhole(view: View): Generator<void, RangeChunk | null> {
    const { ranges } = this.#parts;
    let body: Uint8Array;
    if (this.#request.rangeEnd.length === 0) body = ranges.read(this.#request);
    else {
      view.mvcc.counters.rangesTotal++;
      const count = yield* this.#countFrom(this.#start, view);
      if (this.#isOutdated(view)) return null;
      body = ranges.finish(count, false);
    }
    this.#isDone = true;
    return { revision: view.headerRevision, body };
  }

  /** Null where the store was replaced meanwhile. */
  *#readChunk(view: View): Generator<void, RangeChunk | null> {
    const { ranges } = this.#parts;
    const { counters, index, readSizes, stepKeys, writer } = view.mvcc;
    counters.rangesTotal++;
    const request = this.#request;
    const unsent = request.limit > 0 ? request.limit - this.#sentCount : Number.POSITIVE_INFINITY;
    const keysLimit = Math.min(this.#chunkKeys, unsent);
    const ids = new Int32Array(stepKeys);
    const parts: Uint8Array[] = [];
    let bytes = 0;
    let count = 0;
    let start = this.#start;
    /** The first key that the chunk has no room for; null where the range ends before. */
    let next: Uint8Array | null = null;
    for (;;) {
      const rest: KeyRange = { start, end: this.#end };
      const taken = index.cursor(rest).take(ids);
      index.touch(ids, taken);
      let i = 0;
      for (; i < taken && next === null && writer.position < readSizes.pieceBytes; i++) {
        const id = ids[i]!;
        if (!index.findAt(id, view.revision)) continue;
        if (count < keysLimit && bytes + writer.position <= 2 * this.#chunkBytes) {
          ranges.writeKey(request, id, index.foundMain, index.foundSub);
          count++;
        } else next = index.keyBytes(id);
      }
      // The writer is everybody's, so nothing may stay in it over a yield.
      if (writer.position > 0) {
        const part = writer.finish();
        parts.push(part);
        bytes += part.length;
      }
      if (next !== null || (i === taken && taken < ids.length)) break;
      start = keyBehind(index.keyBytes(ids[i - 1]!));
      yield;
      if (this.#isOutdated(view)) return null;
    }
    if (next !== null && count < unsent) {
      this.#start = next;
      this.#sentCount += count;
      this.#adaptChunk(bytes);
      return { revision: 0, body: concatBytes(parts) };
    }
    const remaining = next === null ? 0 : yield* this.#countFrom(next, view);
    if (this.#isOutdated(view)) return null;
    parts.push(ranges.finish(this.#sentCount + count + remaining, next !== null));
    this.#isDone = true;
    return { revision: view.headerRevision, body: concatBytes(parts) };
  }

  #isOutdated({ mvcc }: View): boolean {
    return this.#parts.mvcc !== mvcc;
  }

  #countFrom(start: Uint8Array, { mvcc, revision }: View): Generator<void, number> {
    const range = { start, end: this.#end };
    return mvcc.index.countInSlices(range, revision, mvcc.readSizes.sliceKeys);
  }

  #adaptChunk(encodedBytes: number): void {
    if (encodedBytes < this.#chunkBytes / 2) this.#chunkKeys *= 2;
    else if (encodedBytes > this.#chunkBytes * 2) {
      this.#chunkKeys = Math.max(1, Math.floor(this.#chunkKeys / 2));
    }
  }
}

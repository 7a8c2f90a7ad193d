import { concatBytes } from "@kvorum/base";
import type { PinnedRead, ReadRequest } from "../kv/pinned-read.ts";
import type { Store } from "../store.ts";

/** Runs a large read and returns its response, yielding at every point where a member may yield. */
export function* readPinned(
  store: Store,
  request: ReadRequest,
): Generator<void, { revision: number; body: Uint8Array }> {
  const read = store.pinRead(request);
  try {
    yield* read.select();
    return { revision: read.revision, body: yield* pinnedBody(read) };
  } finally {
    read.release();
  }
}

/** Reads all records of a read whose keys have been selected, and assembles the response body. */
export function* pinnedBody(read: PinnedRead): Generator<void, Uint8Array> {
  const records = new Map<object, Uint8Array>();
  for (const range of read.ranges) {
    const chunks: Uint8Array[] = [];
    for (let row = 0; row < range.finalRows;) {
      const { bytes, rows } = range.read(row);
      chunks.push(bytes);
      row += rows;
      yield;
    }
    records.set(range, concatBytes(chunks));
    range.length = records.get(range)!.length;
  }
  return concatBytes(read.layOut().map((part) => records.get(part) ?? (part as Uint8Array)));
}

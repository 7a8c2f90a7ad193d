/** Bounds the part of the log that a plan replays in memory. A WAL can hold millions of writes. */

import { effectOf, isWrite, type Write } from "@kvorum/offline";
import type { raftpb } from "@kvorum/proto";
import { processHeap } from "@kvorum/server/extension";

const HEAP_BYTES_PER_OPERATION = 2048;

export const maxReplayedOperations = (): number =>
  processHeap().limitBytes / HEAP_BYTES_PER_OPERATION;

export const operationsOf = ({ puts, deleted, read }: Write): number =>
  Math.max(1, puts.length + deleted.length + read.length);

/** Returns null if the entries hold more than `maxOperations`. */
export function* readWrites(
  entries: Iterable<raftpb.Entry>,
  maxOperations = maxReplayedOperations(),
): Generator<number, Write[] | null> {
  const writes: Write[] = [];
  let operationsCount = 0;
  for (const entry of entries) {
    yield 0;
    const effect = effectOf(entry);
    if (!isWrite(effect)) continue;
    operationsCount += operationsOf(effect);
    if (operationsCount > maxOperations) return null;
    writes.push(effect);
  }
  return writes;
}

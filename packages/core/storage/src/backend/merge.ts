/** Merges stored records and the pending batches that overlay them into one ordered scan. */

import { compareBytes } from "@kvorum/base";
import type { ScanRange, Visit } from "./backend-port.ts";
import type { Batch, BatchCursor } from "./batch.ts";
import type { BucketName } from "./buckets.ts";

export interface StoredPair {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

/**
 * Visits the pairs of `base` in ascending order from `range.start`, with the batches' changes
 * applied. A newer batch overrides an older one.
 * @param options.batches - newest first.
 * @param options.base - scans the stored pairs from `range.start`. It may continue past `range.end`.
 */
export function mergeScan(
  options: {
    bucket: BucketName;
    range: ScanRange;
    batches: readonly Batch[];
    base: (visit: Visit) => void;
  },
  visit: Visit,
): void {
  const { bucket, range } = options;
  const { start, end } = range;
  const layers = options.batches.map((batch) => new Layer(batch.cursor(bucket, start)));
  let change = firstChange(layers);
  let isStopped = false;
  /** Visits a pair unless it is deleted. Returns false if the scan is over. */
  const emit = (key: Uint8Array, value: Uint8Array | null): boolean => {
    isStopped =
      (end !== null && compareBytes(key, end) >= 0) || (value !== null && !visit(key, value));
    return !isStopped;
  };
  const emitChange = ({ key, value }: BatchCursor): boolean => {
    if (!emit(key, value)) return false;
    for (const layer of layers) {
      const { current } = layer;
      if (current === change || (current !== null && compareBytes(current.key, key) === 0))
        layer.advance();
    }
    change = firstChange(layers);
    return true;
  };
  options.base((key, value) => {
    while (change !== null) {
      const order = compareBytes(change.key, key);
      if (order > 0) break;
      if (!emitChange(change)) return false;
      if (order === 0) return true;
    }
    return emit(key, value);
  });
  while (!isStopped && change !== null) emitChange(change);
}

function firstChange(layers: readonly Layer[]): BatchCursor | null {
  let first: BatchCursor | null = null;
  for (const { current } of layers) {
    // Layers are ordered newest first, so on equal keys the earlier layer wins.
    if (current !== null && (first === null || compareBytes(current.key, first.key) < 0))
      first = current;
  }
  return first;
}

class Layer {
  current: BatchCursor | null = null;
  readonly #cursor: Iterator<BatchCursor>;

  constructor(cursor: Iterator<BatchCursor>) {
    this.#cursor = cursor;
    this.advance();
  }

  advance(): void {
    const next = this.#cursor.next();
    this.current = next.done === true ? null : next.value;
  }
}

/**
 * A range whose records are fetched on demand, long after its keys were selected. A record never
 * changes, so it can be read from any later state of the backend until a compaction deletes it.
 * Records that are about to be deleted are copied to memory first.
 */

import { RangeScan } from "./range.ts";
import type { RecordBatch } from "./record-batch.ts";

/** Approximate heap cost of one retained record, in addition to its bytes. */
const RETAINED_OVERHEAD_BYTES = 256;

export class PinnedRange extends RangeScan {
  /** The encoded length of the records. The caller sets it before the response is laid out. */
  length = 0;
  /** Encoded `kvs` elements by row. */
  readonly #retained = new Map<number, Uint8Array>();

  /** Whether the records can be fetched by `copyRecords`, which needs no index. */
  get canBatch(): boolean {
    return !this.plan.isKeysOnly && this.found.source === this.found.mvcc.backend;
  }

  /**
   * Encodes one slice of records, starting at `start`, which must be less than `finalRows`.
   * @throws CorruptionError
   */
  read(start: number): { bytes: Uint8Array; rows: number } {
    this.found.budget.renew();
    const rows = this.write(start) - start;
    return { bytes: this.found.mvcc.writer.finish(), rows };
  }

  /** Whether the last `read` stopped early because it was waiting for the disk. */
  get wasSlow(): boolean {
    return this.found.budget.isLate;
  }

  /**
   * Lists up to `maxRows` records for another thread to read, starting at row `start`.
   * @param firstUncommitted - the first revision that the other thread cannot see. Records at or
   *   above this revision are copied into the batch.
   */
  batch(start: number, maxRows: number, firstUncommitted: number): RecordBatch {
    const { rows } = this;
    const mains = new Float64Array(Math.min(maxRows, this.finalRows - start));
    const subs = new Int32Array(mains.length);
    const inline: Uint8Array[] = [];
    const hasRetained = this.#retained.size > 0;
    let remainingBytes = this.found.mvcc.readSizes.chunkBytes;
    let count = 0;
    for (; count < mains.length && remainingBytes > 0; count++) {
      const row = start + count;
      const main = rows.main(row);
      if (main < firstUncommitted && !(hasRetained && this.#retained.has(row))) {
        mains[count] = main;
        subs[count] = rows.sub(row);
        continue;
      }
      const element = this.#copy(row);
      subs[count] = inline.push(element) - 1;
      remainingBytes -= element.length;
    }
    return { count, tag: this.tag, mains, subs, inline };
  }

  /**
   * Copies records to memory, starting at row `start`.
   * @param isAtRisk - selects the records to copy.
   * @param reserve - accounts for the memory of one record; false stops the copying.
   * @returns whether all selected records were copied.
   */
  *retain(
    start: number,
    isAtRisk: (id: number, main: number, sub: number) => boolean,
    reserve: (bytes: number) => boolean,
  ): Generator<void, boolean> {
    const { rows } = this;
    const { budget } = this.found;
    for (let row = start; row < this.finalRows; row++) {
      if (--budget.visits < 0 || budget.isSpent) yield budget.renew();
      // The `#retained` check must come first, because the key number of a retained row may have
      // been reused.
      if (this.#retained.has(row) || !isAtRisk(rows.id(row), rows.main(row), rows.sub(row)))
        continue;
      const element = this.#copy(row);
      if (!reserve(element.length + RETAINED_OVERHEAD_BYTES)) return false;
      this.#retained.set(row, element);
    }
    return true;
  }

  protected override writeRow(row: number): void {
    const element = this.#retained.size > 0 ? this.#retained.get(row) : undefined;
    if (element === undefined) {
      super.writeRow(row);
      return;
    }
    this.found.mvcc.writer.raw(element);
    this.found.budget.visits--;
    this.found.budget.bytes -= element.length;
  }

  /**
   * Returns the encoded element in a newly allocated array, so that it does not keep a shared slab
   * alive.
   */
  #copy(row: number): Uint8Array {
    this.writeRow(row);
    return this.found.mvcc.writer.finish().slice();
  }
}

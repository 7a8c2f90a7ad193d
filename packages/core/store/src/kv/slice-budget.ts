/**
 * The work that a request may still do before it yields. Range, DeleteRange and Txn are generators
 * that charge their work to a budget and yield when it is spent. A request is small if it finishes
 * within its first slice.
 */

import type { MvccStore } from "../mvcc/mvcc-store.ts";
import { ReadTimer } from "../read-timer.ts";

export class SliceBudget {
  /** Index entries. */
  visits = 0;
  /** Records read from or written to the backend. */
  records = 0;
  bytes = 0;
  readonly #mvcc: MvccStore;
  #timer: ReadTimer | null = null;

  /**
   * @param firstBytes - if set, the first slice gets enough budget to complete a small request that
   *   copies up to this many bytes.
   */
  constructor(mvcc: MvccStore, firstBytes?: number) {
    this.#mvcc = mvcc;
    if (firstBytes === undefined) this.renew();
    else {
      this.visits = mvcc.readSizes.smallCountKeys;
      this.records = mvcc.readSizes.smallKeys;
      this.bytes = firstBytes;
    }
  }

  /** Also ends a slice if its reads wait for the disk. Not for applying entries. */
  timed(): this {
    this.#timer = new ReadTimer(this.#mvcc);
    return this;
  }

  /** Whether the slice has ended because its reads were slow. */
  get isLate(): boolean {
    return this.#timer?.isLate === true;
  }

  chargeRecord(recordBytes: number): void {
    this.records--;
    this.bytes -= recordBytes;
    if (this.#timer?.count() === true) this.exhaust();
  }

  get isSpent(): boolean {
    return this.visits < 0 || this.records < 0 || this.bytes < 0;
  }

  /** Ends the current slice early. */
  exhaust(): void {
    this.visits = -1;
  }

  /** Starts the next slice. Used as `yield budget.renew()`. */
  renew(): void {
    const { readSizes, stepKeys } = this.#mvcc;
    this.visits = readSizes.sliceKeys - 1;
    this.records = stepKeys - 1;
    this.bytes = readSizes.chunkBytes;
    this.#timer?.reset();
  }
}

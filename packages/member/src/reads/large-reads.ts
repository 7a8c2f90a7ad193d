/** The reads of a member that are too large for one go, all within one budget of memory. */

import { type etcdserverpb, RequestError } from "@kvorum/proto";
import { LargeRead, type LargeReadCaller, type LargeReadParts } from "./large-read.ts";
import { LargeTxn } from "./large-txn.ts";
import { READS_AT_ONCE, WAITING_READS } from "./limits.ts";
import { ReadBudget } from "./read-budget.ts";

export interface LargeReadsOptions extends LargeReadParts {
  readonly budget?: ReadBudget;
}

export class LargeReads {
  readonly #options: LargeReadsOptions;
  readonly #budget: ReadBudget;
  readonly #running = new Set<LargeRead | LargeTxn>();

  constructor(options: LargeReadsOptions) {
    this.#options = options;
    this.#budget =
      options.budget ??
      new ReadBudget({
        limitBytes: options.readers.budgetBytes,
        maxWaiting: WAITING_READS,
        maxReading: READS_AT_ONCE,
      });
  }

  /** Reads and answers; keeps the request. `checkRange` must have passed. */
  answer(request: etcdserverpb.RangeRequest, caller: LargeReadCaller): void {
    const read = new LargeRead(this.#options, request, caller, () => this.#running.delete(read));
    this.#running.add(read);
    read.enter(this.#budget);
  }

  /** The same for a transaction that only reads. `checkTxn` must have passed. */
  answerTxn(request: etcdserverpb.TxnRequest, caller: LargeReadCaller): void {
    const read = new LargeTxn(this.#options, request, caller, () => this.#running.delete(read));
    this.#running.add(read);
    read.enter(this.#budget);
  }

  /** Fails what is running. */
  failAll(error: RequestError): void {
    for (const read of [...this.#running]) read.fail(error);
  }

  /** The same, for good; resolves when the backend may be closed. */
  async close(): Promise<void> {
    this.failAll(new RequestError("Stopped"));
    await this.#options.readers.close();
  }
}

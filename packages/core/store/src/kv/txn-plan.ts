/** Evaluates the comparisons of a transaction, and lists the operations that they select. */

import type { etcdserverpb } from "@kvorum/proto";
import type { MvccStore } from "../mvcc/mvcc-store.ts";
import { FoundRevision } from "./found-revision.ts";
import type { PinnedRange } from "./pinned-range.ts";
import type { SliceBudget } from "./slice-budget.ts";
import { compareKey, compareRange } from "./txn-compare.ts";
import type { TxnResponse } from "./txn-response.ts";
import { ValueOrder } from "./value-order.ts";

/** An operation that the comparisons selected, and the position of its response. */
interface Step {
  readonly op: etcdserverpb.RequestOp;
  readonly parent: TxnResponse<PinnedRange>;
  readonly position: number;
}

export class TxnPlan {
  readonly steps: Step[] = [];
  comparisonsCount = 0;
  readonly #found: FoundRevision;
  readonly #values: ValueOrder;
  readonly #revision: number;

  constructor(
    mvcc: MvccStore,
    request: etcdserverpb.TxnRequest,
    revision: number,
    budget: SliceBudget,
  ) {
    this.#found = new FoundRevision(mvcc, budget);
    this.#values = new ValueOrder(request, mvcc.readSizes.smallBytes);
    this.#revision = revision;
  }

  /** Appends to `steps`. Returns the response, which lacks the results of the operations. */
  *evaluate(request: etcdserverpb.TxnRequest): Generator<void, TxnResponse<PinnedRange>> {
    const found = this.#found;
    let succeeded = true;
    for (const compare of request.compare) {
      this.comparisonsCount++;
      succeeded =
        compare.rangeEnd.length === 0
          ? compareKey(compare, this.#revision, found, this.#values)
          : yield* compareRange(compare, this.#revision, found, this.#values);
      if (found.budget.isSpent) yield found.budget.renew();
      if (!succeeded) break;
    }
    const ops = succeeded ? request.success : request.failure;
    const parent: TxnResponse<PinnedRange> = { succeeded, responses: new Array(ops.length) };
    for (let position = 0; position < ops.length; position++) {
      const op = ops[position]!;
      if (op.requestTxn === null) this.steps.push({ op, parent, position });
      else parent.responses[position] = yield* this.evaluate(op.requestTxn);
    }
    return parent;
  }
}

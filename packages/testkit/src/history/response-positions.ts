/**
 * The revision at which each answer of a history is looked at: that which a mutation says to have
 * made, one claim for each (P4), or that whose state an answer shows.
 */

import type { etcdserverpb } from "@kvorum/proto";
import type { Operation, OperationOf } from "./history.ts";
import { revisionReported } from "./observations.ts";
import { didWrite } from "./request-reach.ts";
import type { ViolationList } from "./violation-list.ts";

/** A range and what it was answered with. */
export interface ObservedRange {
  readonly operation: Operation;
  readonly request: etcdserverpb.RangeRequest;
  readonly answer: etcdserverpb.RangeResponse;
}

const NONE = -1;

export class ResponsePositions {
  readonly #operations: readonly Operation[];
  readonly #firstRevision: number;
  readonly #violations: ViolationList;
  /** [r]: the operation that was acknowledged to have made r, or NONE. */
  readonly #claims: Int32Array;
  /** [r] and [operation]: linked lists of operations whose answer is compared with the state r. */
  readonly #firstResponse: Int32Array;
  readonly #nextResponse: Int32Array;
  /** Reads of the past inside transactions, by the revision they read. */
  readonly #pastReads = new Map<number, ObservedRange[]>();
  readonly #lastPuts = new Map<bigint, number>();

  /** @param revisions - the one that the history begins with, and the last that it tells of. */
  constructor(
    operations: readonly Operation[],
    revisions: { readonly first: number; readonly last: number },
    violations: ViolationList,
  ) {
    this.#operations = operations;
    this.#firstRevision = revisions.first;
    this.#violations = violations;
    this.#claims = new Int32Array(revisions.last + 2).fill(NONE);
    this.#firstResponse = new Int32Array(revisions.last + 2).fill(NONE);
    this.#nextResponse = new Int32Array(operations.length).fill(NONE);
    // Backwards, so that the linked lists come out in the order of the calls.
    for (let id = operations.length - 1; id >= 0; id--) this.#place(operations[id]!);
  }

  /** The mutation that was acknowledged to have made the revision. */
  authorAt(revision: number): Operation | undefined {
    return this.#operations[this.#claims[revision]!];
  }

  /** Answers that show the state at the revision, in the order of their calls. */
  *answersAt(revision: number): Generator<Operation> {
    for (let id = this.#firstResponse[revision]!; id !== NONE; id = this.#nextResponse[id]!) {
      yield this.#operations[id]!;
    }
  }

  /** Ranges at an explicit revision inside a transaction, which no state of its own shows. */
  pastReadsAt(revision: number): readonly ObservedRange[] {
    return this.#pastReads.get(revision) ?? [];
  }

  /** Acknowledged revocations whose answer names the revision: one may have made it. */
  *revocationsAt(revision: number): Generator<OperationOf<"LeaseRevoke">> {
    for (const operation of this.answersAt(revision)) {
      if (operation.method === "LeaseRevoke") yield operation;
    }
  }

  /** The last revision at which an acknowledged put named the lease; 0 for none. */
  lastPutOf(lease: bigint): number {
    return this.#lastPuts.get(lease) ?? 0;
  }

  #place(operation: Operation): void {
    if (operation.outcome !== "done") return;
    const revision = revisionReported(operation);
    if (revision < this.#firstRevision) {
      this.#violations.report("P2", "wrong answer", `header revision ${revision}`, [operation]);
      return;
    }
    switch (operation.method) {
      case "Compact":
      case "LeaseGrant":
      case "LeaseKeepAlive":
      case "LeaseTimeToLive":
        return;
      case "Range": {
        const requested = operation.request.revision;
        if (requested > revision) {
          const text = `a read at revision ${requested} was answered at ${revision}`;
          this.#violations.report("P6", "wrong answer", text, [operation]);
        } else this.#addResponse(requested > 0 ? requested : revision, operation.id);
        return;
      }
      case "Txn":
        this.#placePastReads(operation, operation.request, operation.answer!);
        break;
      default:
    }
    if (didWrite(operation)) this.#claim(revision, operation);
    else this.#addResponse(revision, operation.id);
  }

  #claim(revision: number, operation: Operation): void {
    const rival = this.authorAt(revision);
    if (rival !== undefined || revision === this.#firstRevision) {
      const text = `revision ${revision} was given to two requests`;
      const operations = rival === undefined ? [operation] : [operation, rival];
      this.#violations.report("P4", "revision reused", text, operations);
      return;
    }
    this.#claims[revision] = operation.id;
    if (operation.method === "Put" && operation.request.lease !== 0n) {
      const { lease } = operation.request;
      if (revision > this.lastPutOf(lease)) this.#lastPuts.set(lease, revision);
    }
  }

  #placePastReads(
    operation: Operation,
    request: etcdserverpb.TxnRequest,
    response: etcdserverpb.TxnResponse,
  ): void {
    const ops = response.succeeded ? request.success : request.failure;
    for (const [i, { responseRange, responseTxn }] of response.responses.entries()) {
      const op = ops[i];
      if (responseTxn && op?.requestTxn) {
        this.#placePastReads(operation, op.requestTxn, responseTxn);
      }
      const range = op?.requestRange;
      if (!range || range.revision <= 0 || responseRange === null) continue;
      const read: ObservedRange = { operation, request: range, answer: responseRange };
      const reads = this.#pastReads.get(range.revision);
      if (reads === undefined) this.#pastReads.set(range.revision, [read]);
      else reads.push(read);
    }
  }

  #addResponse(revision: number, id: number): void {
    if (revision < this.#firstRevision) return;
    this.#nextResponse[id] = this.#firstResponse[revision]!;
    this.#firstResponse[revision] = id;
  }
}

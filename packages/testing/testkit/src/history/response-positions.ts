/**
 * Indexes the responses of a history by the revision at which they are checked. A mutation is
 * checked at the revision that it reports having created, and no two mutations may report the same
 * revision (P4). Any other response is checked at the revision whose state it shows.
 */

import type { etcdserverpb } from "@kvorum/proto";
import type { Operation, OperationOf } from "./history.ts";
import { revisionReported } from "./observations.ts";
import { didWrite } from "./request-reach.ts";
import type { ViolationList } from "./violation-list.ts";

/** A range request and its response. */
export interface ObservedRange {
  readonly operation: Operation;
  readonly request: etcdserverpb.RangeRequest;
  readonly response: etcdserverpb.RangeResponse;
}

const NONE = -1;

export class ResponsePositions {
  readonly #operations: readonly Operation[];
  readonly #firstRevision: number;
  readonly #violations: ViolationList;
  /** Element r is the acknowledged operation that created revision r, or NONE. */
  readonly #claims: Int32Array;
  /**
   * For each revision, a linked list of the operations to check against the state at that revision.
   * The list heads are indexed by revision, and the links by operation ID.
   */
  readonly #firstResponse: Int32Array;
  readonly #nextResponse: Int32Array;
  /** Historical reads inside transactions, keyed by the revision that they read. */
  readonly #pastReads = new Map<number, ObservedRange[]>();
  readonly #lastPuts = new Map<bigint, number>();

  /**
   * @param revisions - the initial revision of the history, and the last revision that appears in
   *   it.
   */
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
    // Iterate backwards so that the linked lists end up in call order.
    for (let id = operations.length - 1; id >= 0; id--) this.#place(operations[id]!);
  }

  /** Returns the acknowledged mutation that created `revision`. */
  authorAt(revision: number): Operation | undefined {
    return this.#operations[this.#claims[revision]!];
  }

  /** Yields the operations whose responses show the state at `revision`, in call order. */
  *responsesAt(revision: number): Generator<Operation> {
    for (let id = this.#firstResponse[revision]!; id !== NONE; id = this.#nextResponse[id]!) {
      yield this.#operations[id]!;
    }
  }

  /**
   * Returns the range requests inside transactions that explicitly specify `revision` instead of
   * reading the current state.
   */
  pastReadsAt(revision: number): readonly ObservedRange[] {
    return this.#pastReads.get(revision) ?? [];
  }

  /**
   * Yields the acknowledged revocations whose response carries `revision`. One of these revocations
   * may have created that revision.
   */
  *revocationsAt(revision: number): Generator<OperationOf<"LeaseRevoke">> {
    for (const operation of this.responsesAt(revision)) {
      if (operation.method === "LeaseRevoke") yield operation;
    }
  }

  /** Returns the last revision at which an acknowledged put specified `lease`, or 0 if none did. */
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
        this.#placePastReads(operation, operation.request, operation.response!);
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
      const read: ObservedRange = { operation, request: range, response: responseRange };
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

/**
 * What the clients had collectively observed at each point of a history: the highest revision, the
 * acknowledged compactions, and the compactions that may have happened. These are precomputed in
 * one pass over the history, so finding what was known before a given call takes one array lookup.
 */

import type { etcdserverpb } from "@kvorum/proto";
import type { History, Operation, WatchReceipt } from "./history.ts";

export class Observations {
  /** The highest revision that any client observed, or 0 if none. */
  readonly maxRevision: number;
  /** Element s is the highest revision observed before position s of the total order. */
  readonly #floors: Float64Array;
  /**
   * Element s identifies the observer of `#floors[s]`. An operation is stored as its ID, and a
   * watch as -1 minus its ID.
   */
  readonly #tellers: Int32Array;
  /** Element s is the highest revision whose compaction was acknowledged before position s. */
  readonly #compactFloors: Float64Array;
  /**
   * Element s is the highest revision of any compaction that was sent before position s and not
   * rejected.
   */
  readonly #compactCeilings: Float64Array;
  /** Element r is the earliest time at which a client observed revision r or later. */
  readonly #firstSeenMs: Float64Array;

  constructor(history: History) {
    let last = 0;
    let maxRevision = 0;
    for (const operation of history.operations) {
      last = Math.max(last, operation.calledAt, operation.endedAt ?? 0);
      if (operation.outcome === "done")
        maxRevision = Math.max(maxRevision, revisionReported(operation));
    }
    for (const { segments } of history.watches) {
      for (const { calledAt, receipts } of segments) {
        last = Math.max(last, calledAt, receipts.at(-1)?.receivedAt ?? 0);
        for (const receipt of receipts) {
          maxRevision = Math.max(maxRevision, revisionReceived(receipt));
        }
      }
    }
    const size = last + 2;
    const floors = new Float64Array(size + 1);
    const tellers = new Int32Array(size + 1);
    const compactFloors = new Float64Array(size + 1);
    const compactCeilings = new Float64Array(size + 1);
    const firstSeenMs = new Float64Array(maxRevision + 2).fill(Number.POSITIVE_INFINITY);
    // First record each observation at the position that follows it, because an observation at
    // position s only affects positions s + 1 and later.
    for (const operation of history.operations) {
      if (operation.method === "Compact" && operation.outcome !== "rejected") {
        compactCeilings[operation.calledAt + 1] = operation.request.revision;
      }
      if (operation.outcome !== "done") continue;
      const revision = revisionReported(operation);
      floors[operation.endedAt! + 1] = revision;
      tellers[operation.endedAt! + 1] = operation.id;
      if (operation.endedMs! < firstSeenMs[revision]!) firstSeenMs[revision] = operation.endedMs!;
      if (operation.method === "Compact") {
        compactFloors[operation.endedAt! + 1] = operation.request.revision;
      }
    }
    for (const watch of history.watches) {
      for (const { receipts } of watch.segments) {
        for (const receipt of receipts) {
          const revision = revisionReceived(receipt);
          const { receivedAt, receivedMs } = receipt;
          floors[receivedAt + 1] = revision;
          tellers[receivedAt + 1] = -1 - watch.id;
          if (receivedMs < firstSeenMs[revision]!) firstSeenMs[revision] = receivedMs;
        }
      }
    }
    for (let s = 1; s <= size; s++) {
      if (floors[s]! < floors[s - 1]!) {
        floors[s] = floors[s - 1]!;
        tellers[s] = tellers[s - 1]!;
      }
      if (compactFloors[s]! < compactFloors[s - 1]!) compactFloors[s] = compactFloors[s - 1]!;
      if (compactCeilings[s]! < compactCeilings[s - 1]!) {
        compactCeilings[s] = compactCeilings[s - 1]!;
      }
    }
    for (let r = maxRevision; r >= 0; r--) {
      if (firstSeenMs[r + 1]! < firstSeenMs[r]!) firstSeenMs[r] = firstSeenMs[r + 1]!;
    }
    this.maxRevision = maxRevision;
    this.#floors = floors;
    this.#tellers = tellers;
    this.#compactFloors = compactFloors;
    this.#compactCeilings = compactCeilings;
    this.#firstSeenMs = firstSeenMs;
  }

  /** Returns the highest revision that any client had observed before position `sequence`. */
  floorAt(sequence: number): number {
    return this.#floors[sequence]!;
  }

  /**
   * Returns the ID of the operation or watch that observed `floorAt(sequence)`, for a violation
   * report.
   */
  tellerAt(sequence: number): { operations: number[]; watches: number[] } {
    const teller = this.#tellers[sequence]!;
    return teller >= 0
      ? { operations: [teller], watches: [] }
      : { operations: [], watches: [-1 - teller] };
  }

  compactFloorAt(sequence: number): number {
    return this.#compactFloors[sequence]!;
  }

  compactCeilingAt(sequence: number): number {
    return this.#compactCeilings[sequence]!;
  }

  /**
   * Returns the time at which a client first observed `revision` or a higher revision, or Infinity
   * if no client did.
   */
  firstSeenMs(revision: number): number {
    return this.#firstSeenMs[revision] ?? Number.POSITIVE_INFINITY;
  }
}

/**
 * Returns the header revision of the operation's response. Because a member reported it, that
 * revision is known to exist.
 */
export function revisionReported(operation: Operation): number {
  return (
    (operation.response as { header: etcdserverpb.ResponseHeader | null }).header?.revision ?? 0
  );
}

function revisionReceived({ response }: WatchReceipt): number {
  let revision = response.header?.revision ?? 0;
  const last = response.events.at(-1)?.kv?.modRevision ?? 0;
  if (last > revision) revision = last;
  return revision;
}

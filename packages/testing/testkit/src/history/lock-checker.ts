/**
 * Checks P8 (fencing). A lock holder guards its writes by comparing the create revision of the lock
 * key, so no write may commit after the lock is lost. The checker uses only the key's events and
 * the guarded transactions, and is independent of the server's implementation.
 */

import { bytesToLatin1 } from "@kvorum/base";
import type { etcdserverpb } from "@kvorum/proto";
import type { EventLog } from "./event-log.ts";
import type { History } from "./history.ts";
import { operationText } from "./operation-text.ts";
import { DELETE } from "./reference-model.ts";
import type { Violation } from "./violation.ts";

const EQUAL = 0;
const CREATE = 1;

/** A key's create revision (0 if the key is absent), starting at revision `from`. */
interface Ownership {
  readonly from: number;
  readonly createRevision: number;
}

/**
 * @param report - the revision-order checker's report for the same history. Its `authors` include
 *   transactions that committed without a response.
 */
export function checkLocks(
  history: History,
  report: { readonly log: EventLog; readonly authors: ReadonlyMap<number, number> },
): Violation[] {
  const ownerships = ownershipsOf(report.log);
  const unsettled = unsettledBefore(report.log);
  const violations: Violation[] = [];
  for (const [revision, author] of report.authors) {
    const operation = history.operations[author]!;
    if (operation.method !== "Txn") continue;
    const guards = operation.request.compare.filter(isGuard);
    if (guards.length === 0) continue;
    if (operation.response !== null && !operation.response.succeeded) continue;
    // If the transaction got no response, infer which branch it took from the puts in the log.
    if (operation.response === null && !tookSuccess(operation.request, report.log, revision))
      continue;
    for (const guard of guards) {
      const name = bytesToLatin1(guard.key);
      const wanted = Number(guard.createRevision ?? 0n);
      const owner = createRevisionBefore(ownerships.get(name) ?? [], revision);
      if (owner.createRevision === wanted) continue;
      // The log does not show the creation of the key, which may have happened before the history
      // started.
      if (owner.from === 0 && wanted > 0 && report.log.at(wanted) === undefined) continue;
      // After the first unknown revision, the key's state may be a guess.
      if (unsettled[revision]! > 0) continue;
      violations.push({
        promise: "P8",
        kind: "unfenced",
        text: `${operationText(operation)}: committed at revision ${revision} under the lock ${name} created at ${wanted}, whose create revision was ${owner.createRevision} by then`,
        operations: [operation.id],
        watches: [],
      });
    }
  }
  return violations;
}

function isGuard(compare: etcdserverpb.Compare): boolean {
  return compare.target === CREATE && compare.result === EQUAL && compare.rangeEnd.length === 0;
}

function tookSuccess(request: etcdserverpb.TxnRequest, log: EventLog, revision: number): boolean {
  const events = log.at(revision) ?? [];
  const wrote = (op: etcdserverpb.RequestOp): boolean => {
    const put = op.requestPut;
    if (put === null) return false;
    const name = bytesToLatin1(put.key);
    const value = bytesToLatin1(put.value);
    return events.some((event) => event.name === name && bytesToLatin1(event.kv.value) === value);
  };
  return request.success.some(wrote) && !request.failure.some(wrote);
}

function ownershipsOf(log: EventLog): Map<string, Ownership[]> {
  const ownerships = new Map<string, Ownership[]>();
  for (let r = 1; r <= log.lastRevision; r++) {
    for (const { type, name, kv } of log.at(r) ?? []) {
      const createRevision = type === DELETE ? 0 : kv.createRevision;
      const list = ownerships.get(name);
      if (list === undefined) ownerships.set(name, [{ from: r, createRevision }]);
      else if (list.at(-1)!.createRevision !== createRevision) {
        list.push({ from: r, createRevision });
      }
    }
  }
  return ownerships;
}

/** Returns the key's create revision as seen by the transaction that committed at `revision`. */
function createRevisionBefore(list: readonly Ownership[], revision: number): Ownership {
  let low = 0;
  let high = list.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (list[middle]!.from < revision) low = middle + 1;
    else high = middle;
  }
  return low === 0 ? { from: 0, createRevision: 0 } : list[low - 1]!;
}

/** Returns an array whose element r is the number of revisions below r with unknown events. */
function unsettledBefore(log: EventLog): Int32Array {
  const counts = new Int32Array(log.lastRevision + 2);
  for (let r = 2; r < counts.length; r++) {
    counts[r] = counts[r - 1]! + (r > 2 && log.at(r - 1) === undefined ? 1 : 0);
  }
  return counts;
}

/** Helpers for editing the operations, member logs and watches of a recorded history. */

import type { SeededRandom } from "@kvorum/base";
import { etcdserverpb, type mvccpb } from "@kvorum/proto";
import type {
  CommittedRevision,
  History,
  Operation,
  OperationOf,
  WatchReceipt,
  WatchSegment,
} from "../history.ts";

export type Mutable<T> = { -readonly [K in keyof T]: T[K] };

interface ReceiptPosition {
  readonly segment: WatchSegment;
  readonly i: number;
  readonly receipt: WatchReceipt;
}

// -- operations

export function revisionOf(operation: Operation): number {
  return (operation.response as { header: etcdserverpb.ResponseHeader }).header.revision;
}

export function byRevision(a: Operation, b: Operation): number {
  return revisionOf(a) - revisionOf(b);
}

export function setRevision(operation: Operation, revision: number): void {
  const { header } = operation.response as { header: etcdserverpb.ResponseHeader };
  header.revision = revision;
}

export function isPresentRead(operation: Operation): operation is OperationOf<"Range"> & Operation {
  return (
    operation.method === "Range" &&
    operation.outcome === "done" &&
    !operation.request.serializable &&
    operation.request.revision === 0
  );
}

export function sameRange(a: etcdserverpb.RangeRequest, b: etcdserverpb.RangeRequest): boolean {
  return Buffer.from(etcdserverpb.encodeRangeRequest(a)).equals(etcdserverpb.encodeRangeRequest(b));
}

/** Applies `apply` to the first matching operation. Returns false if there is none. */
export function change<T extends Operation>(
  operations: readonly Operation[],
  fits: (operation: Operation) => operation is T,
  apply: (operation: T) => void,
): boolean {
  const operation = operations.find(fits);
  if (operation === undefined) return false;
  apply(operation);
  return true;
}

export function some<T>(list: readonly T[], random: SeededRandom): T | undefined {
  return list.length === 0 ? undefined : random.pick(list);
}

export function nameOf(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString("latin1");
}

export function hasUnknownDeletion(history: History): boolean {
  return history.operations.some(
    ({ method, outcome }) =>
      outcome === "unknown" &&
      (method === "DeleteRange" || method === "Txn" || method === "LeaseRevoke"),
  );
}

// -- logs

export function changeLogs(
  history: History,
  apply: (revisions: readonly CommittedRevision[]) => CommittedRevision[],
): void {
  for (const log of history.committedLogs) {
    (log as Mutable<typeof log>).revisions = apply(log.revisions);
  }
}

export function truncateLogs(history: History, toRevision: number): void {
  changeLogs(history, (revisions) => revisions.filter(({ revision }) => revision <= toRevision));
  for (const log of history.committedLogs) {
    (log as Mutable<typeof log>).toRevision = Math.min(log.toRevision, toRevision);
  }
}

export function moved({ events }: CommittedRevision, revision: number): CommittedRevision {
  return {
    revision,
    events: events.map((event) => ({ ...event, kv: { ...event.kv!, modRevision: revision } })),
  };
}

export function withFirstKv(
  { revision, events }: CommittedRevision,
  apply: (kv: mvccpb.KeyValue) => mvccpb.KeyValue,
): CommittedRevision {
  const [first, ...rest] = events;
  return { revision, events: [{ ...first!, kv: apply(first!.kv!) }, ...rest] };
}

export function logEvents(history: History): mvccpb.Event[] {
  return history.committedLogs[0]!.revisions.flatMap(({ events }) => events);
}

export function lastRevision(history: History): number {
  return history.committedLogs[0]!.toRevision;
}

/** Returns the keys whose last event in the log is a put. */
export function lastPuts(history: History): Map<string, mvccpb.KeyValue> {
  const last = new Map<string, mvccpb.KeyValue>();
  for (const { type, kv } of logEvents(history)) {
    if (type === 0) last.set(nameOf(kv!.key), kv!);
    else last.delete(nameOf(kv!.key));
  }
  return last;
}

/** Appends a revision with a single put to the longest log. */
export function appendRevision(history: History, kv: mvccpb.KeyValue): void {
  const [log] = history.committedLogs;
  const revision = log!.toRevision + 1;
  const events = [{ type: 0, kv: { ...kv, modRevision: revision }, prevKv: null }];
  (log!.revisions as CommittedRevision[]).push({ revision, events });
  (log as Mutable<typeof log>)!.toRevision = revision;
}

export function dropLastEvent(history: History, revision: number): void {
  changeLogs(history, (revisions) =>
    revisions.map((each) =>
      each.revision === revision ? { revision, events: each.events.slice(0, -1) } : each,
    ),
  );
}

/** Drops the last event of a transaction with multiple writes. */
export function halveTxn(history: History, outcome: Operation["outcome"]): boolean {
  const written = new Map<string, number>();
  for (const { revision, events } of history.committedLogs[0]!.revisions) {
    if (events.length < 2) continue;
    for (const { type, kv } of events) if (type === 0) written.set(nameOf(kv!.value), revision);
  }
  for (const operation of history.operations) {
    if (operation.method !== "Txn" || operation.outcome !== outcome) continue;
    for (const { requestPut } of [...operation.request.success, ...operation.request.failure]) {
      const revision = requestPut === null ? undefined : written.get(nameOf(requestPut.value));
      if (revision === undefined) continue;
      const { events } = history.committedLogs[0]!.revisions[revision - 2]!;
      // The remaining events must still identify the transaction.
      if (!events.slice(0, -1).some(({ type }) => type === 0)) continue;
      dropLastEvent(history, revision);
      return true;
    }
  }
  return false;
}

// -- watches

export function placesOf(segment: WatchSegment): ReceiptPosition[] {
  return segment.receipts.map((receipt, i) => ({ segment, i, receipt }));
}

export function places(
  history: History,
  fits: (place: ReceiptPosition) => boolean,
): ReceiptPosition[] {
  return history.watches.flatMap(({ segments }) => segments.flatMap(placesOf)).filter(fits);
}

/** Whether the receipt is an unfragmented response with events. */
export function hasEvents({ receipt, segment, i }: ReceiptPosition): boolean {
  const { events, fragment } = receipt.response;
  return events.length > 0 && !fragment && segment.receipts[i - 1]?.response.fragment !== true;
}

export function hasLater({ segment, i }: ReceiptPosition): boolean {
  const next = segment.receipts[i + 1]?.response;
  return next !== undefined && !next.canceled;
}

export function isProgress({ receipt }: ReceiptPosition): boolean {
  const { events, created, canceled } = receipt.response;
  return events.length === 0 && !created && !canceled;
}

export function replaceEvents(
  { segment, i, receipt }: ReceiptPosition,
  events: mvccpb.Event[],
): void {
  segment.receipts[i] = { ...receipt, response: { ...receipt.response, events } };
}

export function setHeader({ segment, i, receipt }: ReceiptPosition, revision: number): void {
  const header = { ...receipt.response.header!, revision };
  segment.receipts[i] = { ...receipt, response: { ...receipt.response, header } };
}

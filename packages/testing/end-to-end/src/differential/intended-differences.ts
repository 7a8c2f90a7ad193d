/**
 * The intended differences between Kvorum, which behaves like etcd 3.7.1, and Go etcd 3.4.23 or 3.7.
 * Each entry gives a reason, recognizes its case from the request and Go's reply, and transforms
 * that reply into the one expected from Kvorum. The rest of the reply is still compared. Nothing is
 * ignored, so an outdated entry shows up as a difference.
 */

import { errorTable, etcdserverpb, type mvccpb } from "@kvorum/proto";
import { type Reply, visitRanges } from "./reply.ts";
import type { Step } from "./step.ts";

export type GoRelease = "3.4" | "3.7";

export interface IntendedDifference {
  readonly id: string;
  readonly reason: string;
  /** The Go releases that differ. Defaults to 3.4 only. */
  readonly releases?: readonly GoRelease[];
  /**
   * Returns the reply expected from Kvorum, or null if this difference does not apply.
   * @param context - the store's state, and Kvorum's actual reply for cases with several valid
   *   replies.
   */
  expected(step: Step, reply: Reply, context: DifferenceContext): Reply | null;
}

export interface DifferenceContext {
  readonly release: GoRelease;
  readonly revision: number;
  readonly compactRevision: number;
  readonly got: Reply;
}

/** Intended differences on watch streams. The comparison refers to them by name. */
export const watchDifferences = {
  /**
   * The cancel reason for a watch create request with a negative start revision. etcd 3.4.38,
   * 3.5.24, 3.6.6 and later reject the request. Their response has `created` and `canceled` set,
   * watch ID -1 and the "compacted" error message. Earlier releases replay the history from the
   * beginning, or cancel the watch as compacted.
   */
  negativeStartRevision: errorTable.Compacted.text,
  /**
   * Since etcd 3.4.34, 3.5.16 and 3.6, a tombstone at the compact revision is kept and delivered to
   * a watcher that starts at that revision. Earlier releases drop it.
   */
  keepsTombstoneAtCompactRevision: true,
} as const;

const SORT_TARGET_VALUE = 4;

export const intendedDifferences: readonly IntendedDifference[] = [
  {
    id: "invalid sort option",
    reason: "3.6 and later refuse a sort order or target outside the enum; 3.4 sorts somehow",
    expected(step) {
      if (step.kind !== "call" || step.name !== "KV/Range") return null;
      const request = etcdserverpb.decodeRangeRequest(step.request);
      if (request.key.length === 0) return null;
      const known =
        request.sortOrder >= 0 &&
        request.sortOrder <= 2 &&
        request.sortTarget >= 0 &&
        request.sortTarget <= 4;
      return known ? null : errorReply("InvalidSortOption");
    },
  },
  {
    id: "keys_only with lease",
    reason: "3.7 omits the lease unless it sorts by value; the comparison with 3.4 checks it",
    releases: ["3.7"],
    expected(step, reply, { got }) {
      const actual = keysOnlyEntries(step, got);
      if (actual.every(({ lease }) => lease === 0n)) return null;
      for (const [i, kv] of keysOnlyEntries(step, reply).entries())
        kv.lease ||= actual[i]?.lease ?? 0n;
      return reply;
    },
  },
  {
    id: "alarm header",
    reason: "3.4 answers Alarm without a header; later releases fill it as everywhere",
    expected(step, reply) {
      if (step.kind !== "call" || step.name !== "Maintenance/Alarm") return null;
      const response = reply.response as etcdserverpb.AlarmResponse | null;
      if (response === null || response.header !== null) return null;
      return { ...reply, response: { ...response, header: ANY_HEADER } };
    },
  },
  {
    id: "order of checks in a transaction",
    reason: "3.4 checks all puts before all ranges, 3.5 and later in order; only the error differs",
    expected(step, reply, { revision, compactRevision, got }) {
      if (step.kind !== "call" || step.name !== "KV/Txn") return null;
      const isPutError =
        reply.message === errorTable.KeyNotFound.text ||
        reply.message === errorTable.LeaseNotFound.text;
      if (!isPutError) return null;
      let owed: Reply | null = null;
      const request = etcdserverpb.decodeTxnRequest(step.request);
      for (const { requestRange: range } of operationsOf(request)) {
        if (range === null) continue;
        const code =
          range.revision > revision
            ? "FutureRev"
            : range.revision !== 0 && range.revision < compactRevision
              ? "Compacted"
              : null;
        if (code !== null && errorTable[code].text === got.message) owed = errorReply(code);
      }
      return owed;
    },
  },
  {
    id: "missing key and missing lease in a transaction",
    reason: "3.7 checks a put's lease first, 3.4 to 3.6 its key; the comparison with 3.4 checks it",
    releases: ["3.7"],
    expected(step, reply, { got }) {
      if (step.kind !== "call" || step.name !== "KV/Txn") return null;
      if (reply.message !== errorTable.LeaseNotFound.text) return null;
      if (got.message !== errorTable.KeyNotFound.text) return null;
      const needsBoth = operationsOf(etcdserverpb.decodeTxnRequest(step.request)).some(
        ({ requestPut: put }) => put?.ignoreValue && put.lease !== 0n,
      );
      return needsBoth ? errorReply("KeyNotFound") : null;
    },
  },
  {
    id: "hash_revision",
    reason: "3.6 and later say which revision was hashed; 0 in the request means the current one",
    expected(step, reply) {
      if (step.kind !== "call" || step.name !== "Maintenance/HashKV") return null;
      const response = reply.response as etcdserverpb.HashKVResponse | null;
      if (response === null) return null;
      const { revision } = etcdserverpb.decodeHashKVRequest(step.request);
      const hashRevision = revision > 0 ? revision : (response.header?.revision ?? 0);
      return { ...reply, response: { ...response, hashRevision } };
    },
  },
  {
    id: "hash after compacting revision 0",
    reason:
      "3.7 caches that compaction's hash under revision 0, and returns it as the current hash",
    releases: ["3.7"],
    expected(step, reply, { got }) {
      if (step.kind !== "call" || step.name !== "Maintenance/HashKV") return null;
      const response = reply.response as etcdserverpb.HashKVResponse | null;
      if (response?.hashRevision !== 0) return null;
      return { ...reply, response: { ...got.response, header: response.header } };
    },
  },
  {
    id: "malformed method name",
    reason: "newer grpc-go answers a path without a method with Unimplemented, the old one with 8",
    expected(step, reply) {
      if (step.kind !== "unknown-path" || reply.status !== 8) return null;
      return { ...reply, status: 12 };
    },
  },
  {
    id: "malformed request text",
    reason: "the text names what the protobuf library of the release found; the code is the same",
    releases: ["3.4", "3.7"],
    expected(step, reply) {
      return step.kind === "malformed" ? { ...reply, message: ANY_TEXT } : null;
    },
  },
];

/**
 * Placeholder for a header that must be present, complete and current. DifferenceRun validates it.
 */
export const ANY_HEADER: { readonly placeholder: "current header" } = {
  placeholder: "current header",
};
export const ANY_TEXT = "\0any text";

/** Returns the reply expected from Kvorum, given the reference's `reply`. */
export function expectedFromKvorum(
  step: Step,
  reply: Reply,
  context: DifferenceContext,
): { reply: Reply; applied: string[] } {
  const applied: string[] = [];
  let expected = reply;
  for (const difference of intendedDifferences) {
    if (!(difference.releases ?? ["3.4"]).includes(context.release)) continue;
    const changed = difference.expected(step, expected, context);
    if (changed !== null) {
      expected = changed;
      applied.push(difference.id);
    }
  }
  return { reply: expected, applied };
}

/** Returns the operations in both branches of `txn`, including those in nested transactions. */
function operationsOf(txn: etcdserverpb.TxnRequest): etcdserverpb.RequestOp[] {
  return [...txn.success, ...txn.failure].flatMap((op) =>
    op.requestTxn === null ? op : operationsOf(op.requestTxn),
  );
}

function errorReply(code: keyof typeof errorTable): Reply {
  const entry = errorTable[code];
  return { status: entry.status, message: entry.text, response: null };
}

/** Returns the entries of a reply's keys-only ranges that are not sorted by value. */
function keysOnlyEntries(step: Step, { response }: Reply): mvccpb.KeyValue[] {
  const entries: mvccpb.KeyValue[] = [];
  if (step.kind !== "call" || response === null) return entries;
  const collect = (request: etcdserverpb.RangeRequest, { kvs }: etcdserverpb.RangeResponse) => {
    if (request.keysOnly && request.sortTarget !== SORT_TARGET_VALUE) entries.push(...kvs);
  };
  if (step.name === "KV/Range") {
    collect(etcdserverpb.decodeRangeRequest(step.request), response as etcdserverpb.RangeResponse);
  } else if (step.name === "KV/Txn") {
    const request = etcdserverpb.decodeTxnRequest(step.request);
    visitRanges(request, response as etcdserverpb.TxnResponse, collect);
  }
  return entries;
}

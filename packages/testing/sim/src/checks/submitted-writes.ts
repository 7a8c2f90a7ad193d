/**
 * Checks that no request is applied twice, that no client's write is applied after it has failed
 * before its timeout, and that no abandoned write is submitted again if decision 0019 excludes that.
 * Entries are identified by their data, which includes the request ID.
 */

import { bytesToLatin1 } from "@kvorum/base";
import { PendingRequests, type RequestOrigin } from "@kvorum/member";
import { type Message, MessageType, type RawNode } from "@kvorum/raft";
import type { GrpcMember } from "@kvorum/server/member";
import { type CommittedEntry, EntryParser } from "@kvorum/store";
import { isAbandoned } from "../cluster/calls.ts";
import { followEntries } from "./applied-entries.ts";

interface Submission {
  /** The requests with this data. A member whose wall clock has stopped reuses IDs after a restart. */
  requestsCount: number;
  readonly indexes: Set<number>;
  /** The early error, and the highest index that any member had applied by then. */
  failure: { readonly code: string; readonly index: number } | null;
}

/** A client's write on the member that received it. */
interface ClientWrite {
  readonly origin: RequestOrigin;
  readonly proposedMs: number;
  /** The member's state when it last submitted the write. */
  last: { readonly term: number; readonly isLeader: boolean } | null;
}

/** The documented limit. It is not imported, so that a change of the member's constant is found. */
const MAX_HTTP_AGE_MS = 500;

export class SubmittedWrites {
  resubmittedCount = 0;
  readonly #violation: (text: string) => void;
  readonly #submissions = new Map<string, Submission>();
  /** The terms whose leader asked a successor to campaign. */
  readonly #transferredTerms = new Set<number>();
  #appliedIndex = 0;

  constructor(violation: (text: string) => void) {
    this.#violation = violation;
  }

  sent({ type, term }: Message): void {
    if (type === MessageType.MsgTimeoutNow) this.#transferredTerms.add(term);
  }

  follow(member: GrpcMember, node: RawNode): void {
    const byId = new Map<number, Submission>();
    const seen = new WeakSet<Uint8Array>();
    const parser = new EntryParser();
    const proposeEntries = node.propose.bind(node);
    node.propose = (entries, isBound) => {
      for (const data of entries) {
        parser.parse(data);
        const idLow = Number(BigInt.asUintN(48, parser.requestId));
        const write = writes.get(idLow);
        if (write !== undefined) {
          this.#checkAbandoned(write, member.nowMs);
          write.last = { term: node.term, isLeader: node.role === "leader" };
        }
        if (seen.has(data)) {
          this.resubmittedCount++;
          continue;
        }
        seen.add(data);
        byId.set(idLow, this.#add(data));
      }
      return proposeEntries(entries, isBound);
    };
    const writes = followClientWrites(member, (idLow, code) => {
      const submission = byId.get(idLow);
      if (submission !== undefined) submission.failure = { code, index: this.#appliedIndex };
    });
    followEntries(member.store, { before: () => {}, applied: (entry) => this.#applied(entry) });
  }

  #checkAbandoned({ origin, proposedMs, last }: ClientWrite, nowMs: number): void {
    if (last === null || !isAbandoned(origin) || this.#transferredTerms.has(last.term)) return;
    const ageMs = Math.floor(nowMs - proposedMs);
    if (last.isLeader) this.#violation("a deposed leader resubmitted an abandoned write");
    else if (origin.requester.via === "http" && ageMs > MAX_HTTP_AGE_MS)
      this.#violation(`an abandoned HTTP write was resubmitted after ${ageMs} ms`);
  }

  #add(data: Uint8Array): Submission {
    const key = bytesToLatin1(data);
    const submission = this.#submissions.get(key) ?? {
      requestsCount: 0,
      indexes: new Set(),
      failure: null,
    };
    submission.requestsCount++;
    this.#submissions.set(key, submission);
    return submission;
  }

  #applied({ index, data }: CommittedEntry): void {
    this.#appliedIndex = Math.max(this.#appliedIndex, index);
    const submission = data && this.#submissions.get(bytesToLatin1(data));
    if (!submission) return;
    const { requestsCount, indexes, failure } = submission;
    if (indexes.add(index).size > requestsCount) {
      this.#violation(`one request was applied at the indexes ${[...indexes].join(" and ")}`);
    } else if (failure !== null && index > failure.index && requestsCount === 1) {
      this.#violation(`a write was applied at index ${index} after it failed with ${failure.code}`);
    }
  }
}

/**
 * Returns the clients' writes by ID, and reports those that fail for another reason than their timeout
 * or a shutdown.
 */
function followClientWrites(
  member: GrpcMember,
  report: (idLow: number, code: string) => void,
): ReadonlyMap<number, ClientWrite> {
  const writes = new Map<number, ClientWrite>();
  const pending = capturePendingRequests(member);
  const add = pending.add.bind(pending);
  pending.add = (idLow, waiter, nowMs, kind) => {
    add(idLow, waiter, nowMs, kind);
    if (waiter.origin === undefined) return;
    writes.set(idLow, { origin: waiter.origin, proposedMs: nowMs, last: null });
    const failed = waiter.failed.bind(waiter);
    waiter.failed = (error) => {
      const isEarly = member.nowMs - nowMs < member.replica.requestTimeoutMs;
      if (isEarly && error.code !== "Stopped" && error.code !== "Timeout")
        report(idLow, error.code);
      failed(error);
    };
  };
  return writes;
}

/** Works like `captureNode`: a redirect that selects nothing calls the patched method. */
function capturePendingRequests({ replica }: GrpcMember): PendingRequests {
  const { prototype } = PendingRequests;
  const original = prototype.withdrawSelected;
  const caught: PendingRequests[] = [];
  prototype.withdrawSelected = function withdrawSelected(this: PendingRequests) {
    caught.push(this);
    return [];
  };
  try {
    replica.redirect(() => false);
  } finally {
    prototype.withdrawSelected = original;
  }
  return caught[0]!;
}

/**
 * Finds the leases that a committed but unapplied entry revokes. Another member may have applied that
 * entry and acknowledged the revocation. Each entry is parsed at most once, and only if a renewal
 * arrives while it is unapplied.
 */

import { assert } from "@kvorum/base";
import { etcdserverpb, raftpb } from "@kvorum/proto";
import type { MemoryStorage } from "@kvorum/raft";
import { EntryParser, RequestField } from "@kvorum/store";

interface Progress {
  readonly appliedIndex: number;
  readonly committedIndex: number;
}

export class PendingRevocations {
  readonly #log: Pick<MemoryStorage, "entries" | "firstIndex">;
  readonly #progress: Progress;
  readonly #parser = new EntryParser();
  /** The index of each lease's last revocation, in ascending order. */
  readonly #indexes = new Map<bigint, number>();
  #parsedIndex = 0;

  constructor(log: Pick<MemoryStorage, "entries" | "firstIndex">, progress: Progress) {
    this.#log = log;
    this.#progress = progress;
  }

  has(leaseId: bigint): boolean {
    const { appliedIndex, committedIndex } = this.#progress;
    for (const [id, index] of this.#indexes) {
      if (index > appliedIndex) break;
      this.#indexes.delete(id);
    }
    const from = Math.max(appliedIndex + 1, this.#parsedIndex + 1, this.#log.firstIndex());
    if (from <= committedIndex) this.#parse(from, committedIndex);
    return this.#indexes.has(leaseId);
  }

  #parse(from: number, to: number): void {
    const parser = this.#parser;
    const entries = this.#log.entries(from, to + 1, Number.POSITIVE_INFINITY);
    assert(typeof entries !== "string", "a committed entry is missing from the log");
    for (const { Data, Index, Type } of entries) {
      if (Type !== raftpb.EntryType.EntryNormal || Data === null) continue;
      parser.parse(Data);
      if (parser.field !== RequestField.LEASE_REVOKE) continue;
      const { ID } = etcdserverpb.decodeLeaseRevokeRequest(parser.body);
      this.#indexes.delete(ID);
      this.#indexes.set(ID, Index);
    }
    this.#parsedIndex = to;
  }
}

/**
 * Applies transactions whose guards refer to lost records. Suppose that a guard expects `mod("a") = 7`.
 * If the replay has "a" at revision 5, and 7 is in a gap, the client read a lost write, so the guard
 * most likely held. If the replay has "a" at revision 9, the client was outdated, and the guard failed.
 */

import { guardOf } from "@kvorum/offline";
import { etcdserverpb, raftpb } from "@kvorum/proto";
import { EntryParser, RequestField } from "@kvorum/store";
import type { MemoryReplay } from "./memory-replay.ts";
import { changeOf, type RevisionGap, type StoredRecord } from "./revisions.ts";

/** A key that the replay has changed. */
interface Written {
  /** The revision in the replay. Each earlier wrong guess makes it differ from the original by one. */
  readonly revision: number;
  readonly isDeleted: boolean;
  /** The highest revision that is known to precede the change. */
  readonly previous: number;
  /** The number of guesses before the change. */
  readonly guessesCount: number;
}

const parser = new EntryParser();

export class GuardGuesser {
  readonly #replay: MemoryReplay;
  readonly #gaps: readonly RevisionGap[];
  readonly #startRevision: number;
  readonly #written = new Map<string, Written>();
  #guessesCount = 0;
  /** The guesses that are confirmed: a later guard has expected exactly the replay's revision. */
  #confirmedCount = 0;

  constructor(replay: MemoryReplay, gaps: readonly RevisionGap[]) {
    this.#replay = replay;
    this.#gaps = gaps;
    this.#startRevision = replay.revision;
  }

  /** Returns the new records, and the positions of the comparisons that were assumed to hold. */
  apply(
    entry: raftpb.Entry,
    isCertain: boolean,
  ): { records: StoredRecord[]; comparisons: number[] } {
    const guards = comparisonsOf(entry).map(guardOf);
    const comparisons = guards.flatMap((guard, i) =>
      guard !== null && this.#isMissingWrite(guard.key, guard.revision) && !isCertain ? i : [],
    );
    const records = this.#replay.apply(withoutComparisons(entry, comparisons));
    for (const { key, value } of records.map(changeOf)) {
      const guarded = guards.find((guard) => guard?.key === key)?.revision ?? 0;
      this.#written.set(key, {
        revision: this.#replay.revision,
        isDeleted: value === null,
        previous: Math.max(guarded, this.#written.get(key)?.previous ?? this.#startRevision),
        guessesCount: this.#guessesCount,
      });
    }
    if (!isCertain) this.#guessesCount++;
    return { records, comparisons };
  }

  /** Whether the key probably had this mod revision, although it has a different one in the replay. */
  #isMissingWrite(key: string, revision: number): boolean {
    const written = this.#written.get(key);
    if (written === undefined) {
      if (revision <= (this.#replay.loaded.get(key) ?? 0)) return false;
      const isInGap = this.#gaps.some(
        ({ after, before }) => after <= revision && revision <= before,
      );
      // A wrong guess can have dropped a write of this key.
      const isDropped = revision > this.#startRevision && this.#guessesCount > this.#confirmedCount;
      return (isInGap || isDropped) && revision <= this.#replay.revision + this.#guessesCount;
    }
    if (revision === written.revision && !written.isDeleted) {
      this.#confirmedCount = Math.max(this.#confirmedCount, written.guessesCount);
      return false;
    }
    const maxShift = Math.max(0, written.guessesCount - this.#confirmedCount);
    const isClose = Math.abs(revision - written.revision) <= maxShift;
    return !written.isDeleted && isClose && revision > written.previous;
  }
}

function comparisonsOf({ Type, Data }: raftpb.Entry): etcdserverpb.Compare[] {
  if (Type !== raftpb.EntryType.EntryNormal || !Data?.length) return [];
  parser.parse(Data);
  const isTxn = !parser.isV2 && parser.field === RequestField.TXN;
  return isTxn ? etcdserverpb.decodeTxnRequest(parser.body).compare : [];
}

export function withoutComparisons(
  entry: raftpb.Entry,
  positions: readonly number[],
): raftpb.Entry {
  if (positions.length === 0) return entry;
  const request = etcdserverpb.decodeInternalRaftRequest(entry.Data!);
  const compare = request.txn!.compare.filter((_, i) => !positions.includes(i));
  const txn = { ...request.txn!, compare };
  return { ...entry, Data: etcdserverpb.encodeInternalRaftRequest({ ...request, txn }) };
}

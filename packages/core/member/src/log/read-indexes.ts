/**
 * Batches linearizable reads that need a raft round trip. All readers of one iteration share a read
 * index and are served once it has been applied. docs/spec/apply.md 10.
 *
 * On a fast network, one round is in flight at a time. If a round takes longer than ROUND_SPACING_MS,
 * later readers start another one instead of waiting for an additional round trip.
 *
 * A round is retried with a new ID every READ_INDEX_RETRY_MS, because raft drops requests silently.
 * If the leader changes, the readers wait for a round with the new leader. They fail with Timeout
 * after the request timeout.
 */

import { assert } from "@kvorum/base";
import { RequestError } from "@kvorum/proto";
import type { RawNode, ReadState } from "@kvorum/raft";
import type { RedirectFilter, RequestOrigin } from "../common/interfaces.ts";

/** Delay before retrying a round that got no response. */
export const READ_INDEX_RETRY_MS = 500;
/** The minimum interval between concurrent rounds, and their maximum number. */
export const ROUND_SPACING_MS = 5;
const MAX_ROUNDS = 32;

type Reader = (error: RequestError | null) => void;

interface Waiting {
  readonly reader: Reader;
  readonly sinceMs: number;
  readonly waitsForApply: boolean;
  readonly origin: RequestOrigin | undefined;
}

interface Round {
  readers: Waiting[];
  /** The contexts of all attempts for this round. */
  readonly contexts: Set<string>;
  requestedMs: number;
}

interface Confirmed {
  readers: Waiting[];
  readonly index: number;
}

export interface ReadIndexCounters {
  /** Rounds that timed out, and responses that arrived after their round had finished. */
  slow: number;
  /** Rounds that were abandoned because the leader changed. */
  failed: number;
}

export class ReadIndexes {
  readonly counters: ReadIndexCounters = { slow: 0, failed: 0 };
  readonly #nextContext: () => Uint8Array;
  readonly #timeoutMs: number;
  #gathering: Waiting[] = [];
  /** The rounds in flight, oldest first. */
  #rounds: Round[] = [];
  #unconfirmedTicks = 0;
  readonly #confirmed: Confirmed[] = [];
  #newestIndex = 0;

  /** @param options.nextContext - returns a unique eight-byte context for each request to raft. */
  constructor(options: { nextContext: () => Uint8Array; timeoutMs: number }) {
    this.#nextContext = options.nextContext;
    this.#timeoutMs = options.timeoutMs;
  }

  get waitingCount(): number {
    let count = this.#gathering.length;
    for (const { readers } of this.#rounds) count += readers.length;
    for (const { readers } of this.#confirmed) count += readers.length;
    return count;
  }

  /** The ticks with a round in flight since the last response or leader change. */
  get unconfirmedTicks(): number {
    return this.#unconfirmedTicks;
  }

  /** The last read index that was received. The entries up to it are committed. */
  get newestIndex(): number {
    return this.#newestIndex;
  }

  /** Whether readers are waiting and no round is in flight. */
  get wantsRound(): boolean {
    return this.#rounds.length === 0 && this.#gathering.length > 0;
  }

  /** @param waitsForApply - if false, the reader is called as soon as a quorum has responded. */
  add(reader: Reader, nowMs: number, waitsForApply = true, origin?: RequestOrigin): void {
    this.#gathering.push({ reader, sinceMs: nowMs, waitsForApply, origin });
  }

  /** Ensures that a round is pending, to test whether requests reach the leader. */
  probe(nowMs: number): void {
    if (this.#rounds.length + this.#gathering.length === 0) this.add(() => {}, nowMs, false);
  }

  /** Requests a read index for the waiting readers, unless a recent round is in flight. */
  startRound(node: RawNode, nowMs: number): void {
    if (this.#gathering.length === 0 || this.#rounds.length === MAX_ROUNDS) return;
    const newest = this.#rounds.at(-1);
    if (newest !== undefined && nowMs - newest.requestedMs < ROUND_SPACING_MS) return;
    const round: Round = { readers: this.#gathering, contexts: new Set(), requestedMs: nowMs };
    this.#rounds.push(round);
    this.#gathering = [];
    this.#requestIndex(round, node, nowMs);
  }

  /** Retries the newest round if it got no response, and fails readers that timed out. */
  tick(node: RawNode, nowMs: number): void {
    const oldest = nowMs - this.#timeoutMs;
    if (this.#rounds.length > 0) this.#unconfirmedTicks++;
    for (const { readers } of [...this.#rounds, ...this.#confirmed]) {
      for (const { origin, sinceMs } of readers) {
        if (nowMs - sinceMs >= READ_INDEX_RETRY_MS) origin?.markDeferred?.();
      }
    }
    while (this.#rounds[0]?.readers.every(({ sinceMs }) => sinceMs < oldest)) {
      this.counters.slow++;
      failAll(this.#rounds.shift()!.readers, new RequestError("Timeout"));
    }
    const newest = this.#rounds.at(-1);
    if (newest !== undefined && nowMs - newest.requestedMs >= READ_INDEX_RETRY_MS) {
      this.#requestIndex(newest, node, nowMs);
    }
    const late = this.#gathering.filter(({ sinceMs }) => sinceMs < oldest);
    if (late.length > 0) {
      this.#gathering = this.#gathering.filter(({ sinceMs }) => sinceMs >= oldest);
      failAll(late, new RequestError("Timeout"));
    }
    this.startRound(node, nowMs);
  }

  /** Also confirms the earlier rounds, whose readers arrived before this index was requested. */
  confirmed({ context, index }: ReadState): void {
    this.#unconfirmedTicks = 0;
    this.#newestIndex = index;
    const key = keyOf(context);
    const count = this.#rounds.findIndex(({ contexts }) => contexts.has(key)) + 1;
    if (count === 0) this.counters.slow++;
    for (const round of this.#rounds.splice(0, count)) this.#confirm(round, index);
  }

  #confirm(round: Round, index: number): void {
    const readers = round.readers.filter(({ waitsForApply }) => waitsForApply);
    if (readers.length > 0) this.#confirmed.push({ readers, index });
    if (readers.length === round.readers.length) return;
    const immediate = round.readers.filter(({ waitsForApply }) => !waitsForApply);
    this.#confirmed.unshift({ readers: immediate, index: 0 });
  }

  /** Abandons the rounds in flight, because the old leader may never respond. */
  leaderChanged(): void {
    this.#unconfirmedTicks = 0;
    this.counters.failed += this.#rounds.length;
    this.#gathering = this.#rounds.flatMap(({ readers }) => readers).concat(this.#gathering);
    this.#rounds = [];
  }

  /** Fails the selected readers with Redirected. */
  redirect(isSelected: RedirectFilter): void {
    const redirected: Waiting[] = [];
    const isKept = (waiting: Waiting): boolean => {
      if (waiting.origin === undefined || !isSelected(waiting.origin)) return true;
      redirected.push(waiting);
      return false;
    };
    this.#gathering = this.#gathering.filter(isKept);
    for (const group of [...this.#rounds, ...this.#confirmed])
      group.readers = group.readers.filter(isKept);
    failAll(redirected, new RequestError("Redirected"));
  }

  /** Serves the readers whose index is applied. */
  release(appliedIndex: number): void {
    while (this.#confirmed.length > 0 && this.#confirmed[0]!.index <= appliedIndex) {
      for (const { reader } of this.#confirmed.shift()!.readers) reader(null);
    }
  }

  failAll(error: RequestError): void {
    const readers = [
      ...this.#gathering,
      ...this.#rounds.flatMap((round) => round.readers),
      ...this.#confirmed.flatMap((confirmed) => confirmed.readers),
    ];
    this.#gathering = [];
    this.#rounds = [];
    this.#confirmed.length = 0;
    failAll(readers, error);
  }

  #requestIndex(round: Round, node: RawNode, nowMs: number): void {
    const context = this.#nextContext();
    const key = keyOf(context);
    assert(!round.contexts.has(key), "a read index context was reused");
    round.contexts.add(key);
    round.requestedMs = nowMs;
    node.readIndex(context);
  }
}

function failAll(readers: readonly Waiting[], error: RequestError): void {
  for (const { reader } of readers) reader(error);
}

function keyOf(context: Uint8Array): string {
  return String.fromCharCode(...context);
}

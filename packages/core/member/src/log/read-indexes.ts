/**
 * Batches linearizable reads that need a raft round trip. All readers of one iteration share a read
 * index and are served once it has been applied. docs/spec/apply.md 10.
 *
 * A round is retried with a new ID every READ_INDEX_RETRY_MS, because raft drops requests silently.
 * If the leader changes, the readers wait for a round with the new leader. They fail with Timeout
 * after the request timeout.
 */

import { assert } from "@kvorum/base";
import { RequestError } from "@kvorum/proto";
import type { RawNode, ReadState } from "@kvorum/raft";

/** Delay before retrying a round that got no response. */
export const READ_INDEX_RETRY_MS = 500;

type Reader = (error: RequestError | null) => void;

interface Waiting {
  readonly reader: Reader;
  readonly sinceMs: number;
  readonly waitsForApply: boolean;
}

interface Round {
  readonly readers: Waiting[];
  /** The contexts of all attempts for this round. */
  readonly contexts: Set<string>;
  requestedMs: number;
}

interface Confirmed {
  readonly readers: Waiting[];
  readonly index: number;
}

export class ReadIndexes {
  readonly #nextContext: () => Uint8Array;
  readonly #timeoutMs: number;
  #gathering: Waiting[] = [];
  /** The round in flight. Readers that arrive during it share the next round. */
  #round: Round | null = null;
  readonly #confirmed: Confirmed[] = [];

  /** @param options.nextContext - returns a unique eight-byte context for each request to raft. */
  constructor(options: { nextContext: () => Uint8Array; timeoutMs: number }) {
    this.#nextContext = options.nextContext;
    this.#timeoutMs = options.timeoutMs;
  }

  get waitingCount(): number {
    let count = this.#gathering.length + (this.#round?.readers.length ?? 0);
    for (const { readers } of this.#confirmed) count += readers.length;
    return count;
  }

  /** Whether readers are waiting and no round is in flight. */
  get wantsRound(): boolean {
    return this.#round === null && this.#gathering.length > 0;
  }

  /** @param waitsForApply - if false, the reader is called as soon as a quorum has responded. */
  add(reader: Reader, nowMs: number, waitsForApply = true): void {
    this.#gathering.push({ reader, sinceMs: nowMs, waitsForApply });
  }

  /** Requests a read index for the waiting readers, unless a round is in flight. */
  startRound(node: RawNode, nowMs: number): void {
    if (this.#round !== null || this.#gathering.length === 0) return;
    this.#round = { readers: this.#gathering, contexts: new Set(), requestedMs: nowMs };
    this.#gathering = [];
    this.#requestIndex(this.#round, node, nowMs);
  }

  /** Retries a round that got no response, and fails readers that timed out. */
  tick(node: RawNode, nowMs: number): void {
    const oldest = nowMs - this.#timeoutMs;
    const round = this.#round;
    if (round !== null) {
      if (round.readers.every(({ sinceMs }) => sinceMs < oldest)) {
        this.#round = null;
        failAll(round.readers, new RequestError("Timeout"));
      } else if (nowMs - round.requestedMs >= READ_INDEX_RETRY_MS) {
        this.#requestIndex(round, node, nowMs);
      }
    }
    const late = this.#gathering.filter(({ sinceMs }) => sinceMs < oldest);
    if (late.length > 0) {
      this.#gathering = this.#gathering.filter(({ sinceMs }) => sinceMs >= oldest);
      failAll(late, new RequestError("Timeout"));
    }
    this.startRound(node, nowMs);
  }

  confirmed(state: ReadState): void {
    const round = this.#round;
    if (round === null || !round.contexts.has(keyOf(state.context))) return;
    this.#round = null;
    const readers = round.readers.filter(({ waitsForApply }) => waitsForApply);
    if (readers.length > 0) this.#confirmed.push({ readers, index: state.index });
    if (readers.length === round.readers.length) return;
    const immediate = round.readers.filter(({ waitsForApply }) => !waitsForApply);
    this.#confirmed.unshift({ readers: immediate, index: 0 });
  }

  /** Abandons the round in flight, because the old leader may never respond. */
  leaderChanged(): void {
    const round = this.#round;
    this.#round = null;
    if (round !== null) this.#gathering = round.readers.concat(this.#gathering);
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
      ...(this.#round?.readers ?? []),
      ...this.#confirmed.flatMap((confirmed) => confirmed.readers),
    ];
    this.#gathering = [];
    this.#round = null;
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

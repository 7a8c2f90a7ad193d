/**
 * Answers a range that is too large for one go. The key index is walked on this thread, in slices;
 * the records are fetched by a reader; the answer leaves in pieces, as fast as the client takes
 * them.
 *
 * A gRPC message begins with its length. Pieces are kept until that is known, as far as there is
 * memory; behind that the reader only measures, and makes those pieces when they are wanted.
 */

import { type etcdserverpb, RequestError } from "@kvorum/proto";
import type { Backend } from "@kvorum/storage";
import type { LargeRange, Store } from "@kvorum/store";
import type { SlicedJobs } from "../upkeep/sliced-jobs.ts";
import { KEPT_ANSWER_BYTES, WINDOW_PIECES } from "./limits.ts";
import type { ReadBudget, ReadTicket } from "./read-budget.ts";
import type { Reading, RecordReaders } from "./record-readers.ts";

export interface LargeReadParts {
  readonly store: Store;
  readonly backend: Backend;
  readonly readers: RecordReaders;
  readonly jobs: SlicedJobs;
}

/** Where an answer goes that is too large for one piece; a gRPC call is one. */
export interface AnsweredCall {
  readonly isOpen: boolean;
  /** Who shares the budget of one client. */
  readonly peer: object;
  onCancel(callback: () => void): void;
  onDrain(callback: () => void): void;
  respondInParts(messageBytes: number): void;
  /** False while there is no room for more. */
  respondPart(part: Uint8Array): boolean;
}

export interface LargeReadCaller {
  readonly call: AnsweredCall;
  /** The first field of the answer. */
  header(revision: number): Uint8Array;
  /** Before the first byte leaves. @throws RequestError where the caller may not read any more. */
  checkAgain(): void;
  /** Called once, unless the client leaves. */
  ended(error: unknown): void;
}

/** Without a header the range is a part of another answer, and sends nothing before the first drain. */
export type RangeCaller = Omit<LargeReadCaller, "header"> & {
  readonly header: LargeReadCaller["header"] | null;
};

/** What a range needs of the budget. @throws RequestError FutureRev, Compacted. */
export function neededBytes({ store }: LargeReadParts, request: etcdserverpb.RangeRequest): number {
  return WINDOW_PIECES * store.readSizes.pieceBytes + store.largeRange(request).heldBytes;
}

/** Jobs are aborted when the leader's snapshot is about to replace the store. */
export function isStoreReplaced(error: unknown, jobs: SlicedJobs): boolean {
  return error instanceof RequestError && error.code === "Stopped" && !jobs.isClosed;
}

export class LargeRead {
  readonly #options: LargeReadParts;
  readonly #request: etcdserverpb.RangeRequest;
  readonly #caller: RangeCaller;
  readonly #left: () => void;
  readonly #pieceBytes: number;
  #ticket: ReadTicket | null = null;
  #range: LargeRange | null = null;
  #reading: Reading | null = null;
  #releaseRevisions: (() => void) | null = null;
  #stopWalk: (() => void) | null = null;
  #isWalked = false;
  #isOpened = false;
  #isOver = false;
  /** What the answer has behind the records. */
  #tail: Uint8Array | null = null;
  /** Bytes of all records, once known. */
  #recordsBytes = -1;
  /** Pieces that are not sent yet, and bytes of those that the index gave. */
  #pieces: Uint8Array[] = [];
  #indexBytes = 0;
  /** The piece that the client is taking. */
  #sending: Uint8Array | null = null;
  /** Pieces that are sent, and whose memory the reader may have again. */
  #sent: Uint8Array[] = [];
  /** Granted to the reader and not sent yet; of these, beyond the window. */
  #outstanding = 0;
  #extraPieces = 0;
  #isSending = false;
  #hasRoom = false;

  constructor(
    options: LargeReadParts,
    request: etcdserverpb.RangeRequest,
    caller: RangeCaller,
    left: () => void,
  ) {
    this.#options = options;
    this.#request = request;
    this.#caller = caller;
    this.#left = left;
    this.#pieceBytes = options.store.readSizes.pieceBytes;
  }

  enter(budget: ReadBudget): void {
    const { call } = this.#caller;
    call.onCancel(() => this.#end());
    let bytes: number;
    try {
      bytes = neededBytes(this.#options, this.#request);
    } catch (error) {
      this.fail(error);
      return;
    }
    let isAtOnce = false;
    const ticket = budget.enter(call.peer, bytes, () => {
      if (this.#ticket === null) isAtOnce = true;
      else this.#start();
    });
    this.#ticket = ticket;
    if (ticket === null) this.fail(new RequestError("TooManyRequests"));
    else if (isAtOnce) this.#start();
  }

  /** Instead of `enter`, where somebody else has waited for the budget. */
  startWith(ticket: ReadTicket): void {
    this.#caller.call.onCancel(() => this.#end());
    this.#ticket = ticket;
    this.#start();
  }

  #start(): void {
    const { store, backend, readers, jobs } = this.#options;
    try {
      const range = store.largeRange(this.#request);
      this.#range = range;
      this.#releaseRevisions = store.holdRevisions();
      const firstUnseen = backend.firstPendingRevision;
      if (range.form === null) this.#isOpened = true;
      else {
        const reading = readers.open(backend, range.form, {
          opened: () => this.#opened(),
          piece: (bytes) => this.#add(bytes),
          measured: (totalBytes) => this.#measured(totalBytes),
          failed: (error) => this.fail(error),
        });
        this.#reading = reading;
        this.#grant();
      }
      const walk = range.walk(
        {
          list: (list) => this.#reading!.add(list),
          bytes: (piece) => {
            this.#indexBytes += piece.length;
            this.#pieces.push(piece);
          },
        },
        firstUnseen,
      );
      this.#stopWalk = jobs.run(
        walk,
        (tail) => this.#walked(tail),
        (error) => this.#walkFailed(error),
      );
    } catch (error) {
      this.fail(error);
    }
  }

  #walked(tail: Uint8Array | null): void {
    if (tail === null) {
      this.#startOver();
      return;
    }
    this.#tail = tail;
    this.#isWalked = true;
    this.#release();
    if (this.#reading === null) this.#measured(this.#indexBytes);
    else this.#reading.complete();
  }

  #walkFailed(error: unknown): void {
    if (isStoreReplaced(error, this.#options.jobs)) this.#startOver();
    else this.fail(error);
  }

  #startOver(): void {
    if (this.#isOver) return;
    this.#giveUpReading();
    this.#pieces = [];
    this.#indexBytes = 0;
    this.#outstanding = 0;
    this.#ticket?.give(this.#extraPieces * this.#pieceBytes);
    this.#extraPieces = 0;
    this.#isOpened = false;
    this.#start();
  }

  #opened(): void {
    this.#isOpened = true;
    this.#release();
  }

  #release(): void {
    if (!this.#isOpened || !this.#isWalked) return;
    this.#releaseRevisions?.();
    this.#releaseRevisions = null;
  }

  #add(piece: Uint8Array): void {
    this.#pieces.push(piece);
    if (this.#isSending) this.#send();
    else this.#grant();
  }

  /** Lets the reader make pieces, as many as the answer may hold now; a few at a time. */
  #grant(): void {
    const reading = this.#reading;
    if (reading === null) return;
    let pieces = WINDOW_PIECES + this.#extraPieces - this.#outstanding;
    // While the length is not known the answer may keep more, to be read once only.
    const unmade = this.#outstanding + pieces - this.#pieces.length;
    if (!this.#isSending && unmade <= WINDOW_PIECES / 2) {
      const keptBytes = this.#extraPieces * this.#pieceBytes;
      if (
        keptBytes < KEPT_ANSWER_BYTES &&
        this.#ticket!.tryTake(WINDOW_PIECES * this.#pieceBytes)
      ) {
        this.#extraPieces += WINDOW_PIECES;
        pieces += WINDOW_PIECES;
      } else if (unmade === 0) reading.measure();
    }
    if (this.#isSending ? pieces < WINDOW_PIECES / 2 : pieces === 0) return;
    this.#outstanding += pieces;
    reading.grant(pieces, this.#sent);
    this.#sent = [];
  }

  #measured(totalBytes: number): void {
    const { call, header, checkAgain } = this.#caller;
    const tail = this.#tail!;
    try {
      checkAgain();
    } catch (error) {
      this.fail(error);
      return;
    }
    this.#recordsBytes = totalBytes;
    const head = header?.(this.#range!.revision);
    call.onDrain(() => {
      this.#hasRoom = true;
      this.#send();
    });
    this.#isSending = true;
    this.#ticket!.hasRead();
    call.respondInParts((head?.length ?? 0) + totalBytes + tail.length);
    if (this.#isOver) return;
    if (head !== undefined) this.#hasRoom = call.respondPart(head);
    this.#send();
  }

  #send(): void {
    const { call } = this.#caller;
    while (this.#hasRoom && call.isOpen) {
      // What was sent before is gone now that there is room.
      if (this.#sending !== null) this.#taken(this.#sending);
      this.#sending = this.#pieces.shift() ?? null;
      if (this.#sending === null) break;
      this.#recordsBytes -= this.#sending.length;
      this.#hasRoom = call.respondPart(this.#sending);
    }
    if (this.#hasRoom && this.#recordsBytes === 0 && call.isOpen) call.respondPart(this.#tail!);
    if (call.isOpen) this.#grant();
    else this.#finish(null);
  }

  #taken(piece: Uint8Array): void {
    if (this.#reading === null) return;
    this.#sent.push(piece);
    this.#outstanding--;
    if (this.#extraPieces === 0) return;
    this.#extraPieces--;
    this.#ticket!.give(this.#pieceBytes);
  }

  fail(error: unknown): void {
    if (this.#isOver) return;
    this.#finish(error);
  }

  #finish(error: unknown): void {
    if (this.#isOver) return;
    this.#isOver = true;
    try {
      // First: until the call has ended, the piece that it is sending is not the reader's to fill.
      this.#caller.ended(error);
    } finally {
      this.#leave();
    }
  }

  #end(): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#leave();
  }

  #leave(): void {
    this.#giveUpReading();
    this.#pieces = [];
    this.#ticket?.leave();
    this.#left();
  }

  #giveUpReading(): void {
    this.#stopWalk?.();
    this.#stopWalk = null;
    this.#releaseRevisions?.();
    this.#releaseRevisions = null;
    if (this.#sending !== null) this.#sent.push(this.#sending);
    this.#reading?.close([...this.#sent, ...this.#pieces]);
    this.#sending = null;
    this.#sent = [];
    this.#reading = null;
  }
}

/**
 * Answers a transaction that only reads and is too large for one go. The store outlines the answer; each
 * long range in it is a large read. When all of these know their lengths, they send one after the other.
 *
 * The transaction waits for the budget once, for all its ranges: with a ticket for each, two
 * transactions could each hold what the other one waits for.
 */

import { type etcdserverpb, RequestError } from "@kvorum/proto";
import type { AnswerSegment, TxnOutline } from "@kvorum/store";
import {
  type AnsweredCall,
  isStoreReplaced,
  LargeRead,
  type LargeReadCaller,
  type LargeReadParts,
  neededBytes,
  type RangeCaller,
} from "./large-read.ts";
import type { ReadBudget, ReadTicket } from "./read-budget.ts";

export class LargeTxn {
  readonly #parts: LargeReadParts;
  readonly #request: etcdserverpb.TxnRequest;
  readonly #caller: LargeReadCaller;
  readonly #left: () => void;
  #budget: ReadBudget | null = null;
  #ticket: ReadTicket | null = null;
  #stopOutline: (() => void) | null = null;
  /** One for each range of the outline. */
  #gaps: Gap[] = [];
  /** What is still to send, the next one last. */
  #unsent: AnswerSegment[] = [];
  /** The gap whose turn it is. */
  #sending: Gap | null = null;
  #hasRoom = true;
  #isOver = false;

  constructor(
    parts: LargeReadParts,
    request: etcdserverpb.TxnRequest,
    caller: LargeReadCaller,
    left: () => void,
  ) {
    this.#parts = parts;
    this.#request = request;
    this.#caller = caller;
    this.#left = left;
  }

  enter(budget: ReadBudget): void {
    this.#budget = budget;
    this.#caller.call.onCancel(() => this.#end(() => {}));
    this.#outline();
  }

  fail(error: unknown): void {
    this.#end(() => this.#caller.ended(error));
  }

  #outline(): void {
    const { jobs, store } = this.#parts;
    this.#stopOutline = jobs.run(
      store.outlineTxnReadOnly(this.#request),
      (outline) => this.#outlined(outline),
      (error) => (isStoreReplaced(error, jobs) ? this.#startOver() : this.fail(error)),
    );
  }

  #outlined(outline: TxnOutline): void {
    if (this.#isOver) return;
    if (outline.ranges.length === 0) this.#respond(outline);
    else if (this.#ticket !== null) this.#read(outline);
    else this.#waitForBudget(outline);
  }

  #waitForBudget(outline: TxnOutline): void {
    let bytes = 0;
    // Sizes are guessed from the newest revision anyway, which no compaction takes away.
    for (const range of outline.ranges)
      bytes += neededBytes(this.#parts, { ...range, revision: 0 });
    let isAtOnce = false;
    this.#ticket = this.#budget!.enter(this.#caller.call.peer, bytes, () => {
      if (this.#ticket === null) isAtOnce = true;
      else this.#read(outline);
    });
    if (this.#ticket === null) this.fail(new RequestError("TooManyRequests"));
    else if (isAtOnce) this.#read(outline);
  }

  #read(outline: TxnOutline): void {
    const { call } = this.#caller;
    let unmeasured = outline.ranges.length;
    const events: GapEvents = {
      measured: () => {
        if (--unmeasured === 0) this.#respond(outline);
      },
      send: (part) => (this.#hasRoom = call.respondPart(part)),
    };
    const gaps = outline.ranges.map(() => new Gap(call, events));
    this.#gaps = gaps;
    // Any of them may end the others before it returns.
    for (let i = 0; i < gaps.length && this.#gaps === gaps; i++) {
      const gap = gaps[i]!;
      const caller: RangeCaller = {
        call: gap,
        header: null,
        checkAgain: () => {},
        ended: (error) => this.#rangeEnded(gap, error),
      };
      new LargeRead(this.#parts, outline.ranges[i]!, caller, () => {}).startWith(this.#share());
    }
  }

  /** A range's part in the ticket. */
  #share(): ReadTicket {
    const ticket = this.#ticket!;
    let takenBytes = 0;
    const give = (bytes: number): void => {
      takenBytes -= bytes;
      // At the end the ticket gives back everything at once.
      if (!this.#isOver) ticket.give(bytes);
    };
    return {
      tryTake: (bytes) => {
        const isTaken = ticket.tryTake(bytes);
        if (isTaken) takenBytes += bytes;
        return isTaken;
      },
      give,
      hasRead: () => {},
      leave: () => give(takenBytes),
    };
  }

  #rangeEnded(gap: Gap, error: unknown): void {
    // Where the client has named the compacted revision, the next outline says so.
    if (error instanceof RequestError && error.code === "Compacted") this.#startOver();
    else if (error !== null) this.fail(error);
    else if (gap === this.#sending) {
      this.#sending = null;
      this.#send();
    }
  }

  /** At the newest revision, and without another wait for the budget. Nothing has been sent. */
  #startOver(): void {
    this.#cancelRanges();
    if (!this.#isOver) this.#outline();
  }

  #respond(outline: TxnOutline): void {
    const { call, header, checkAgain } = this.#caller;
    try {
      checkAgain();
    } catch (error) {
      this.fail(error);
      return;
    }
    const head = header(outline.revision);
    const { segments, bytes } = outline.layOut(this.#gaps.map((gap) => gap.unsentBytes));
    this.#unsent = [head, ...segments].reverse();
    call.onDrain(() => {
      this.#hasRoom = true;
      this.#send();
    });
    this.#ticket?.hasRead();
    call.respondInParts(head.length + bytes);
    this.#send();
  }

  #send(): void {
    const { call } = this.#caller;
    while (this.#hasRoom && call.isOpen && this.#sending === null) {
      const next = this.#unsent.pop()!;
      if (typeof next !== "number") this.#hasRoom = call.respondPart(next);
      else if (this.#gaps[next]!.isOpen) this.#sending = this.#gaps[next]!;
    }
    if (!call.isOpen) this.#end(() => this.#caller.ended(null));
    else if (this.#hasRoom) this.#sending!.resume();
  }

  /** @param tell - goes first: until the call has ended, the piece that it is sending is not free. */
  #end(tell: () => void): void {
    if (this.#isOver) return;
    this.#isOver = true;
    try {
      tell();
    } finally {
      this.#stopOutline?.();
      this.#cancelRanges();
      this.#ticket?.leave();
      this.#left();
    }
  }

  #cancelRanges(): void {
    const gaps = this.#gaps;
    this.#gaps = [];
    for (const gap of gaps) gap.cancel();
  }
}

interface GapEvents {
  measured(): void;
  /** False while there is no room for more. */
  send(part: Uint8Array): boolean;
}

/** What a range takes for its client: one that has no room until it is this range's turn. */
class Gap implements AnsweredCall {
  readonly peer: object;
  unsentBytes = Number.POSITIVE_INFINITY;
  readonly #call: AnsweredCall;
  readonly #events: GapEvents;
  #onCancel = (): void => {};
  #onDrain = (): void => {};

  constructor(call: AnsweredCall, events: GapEvents) {
    this.peer = call.peer;
    this.#call = call;
    this.#events = events;
  }

  get isOpen(): boolean {
    return this.unsentBytes > 0 && this.#call.isOpen;
  }

  onCancel(callback: () => void): void {
    this.#onCancel = callback;
  }

  onDrain(callback: () => void): void {
    this.#onDrain = callback;
  }

  respondInParts(messageBytes: number): void {
    this.unsentBytes = messageBytes;
    this.#events.measured();
  }

  respondPart(part: Uint8Array): boolean {
    this.unsentBytes -= part.length;
    return this.#events.send(part) && this.isOpen;
  }

  resume(): void {
    this.#onDrain();
  }

  cancel(): void {
    this.#onCancel();
  }
}

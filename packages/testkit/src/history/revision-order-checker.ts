/**
 * The main checker (docs/spec/reliability.md 5, number 1): every answer names a revision, so the
 * order of everything is known. Successful mutations are carried out in the order of their
 * revisions on the reference model; every field of every answer, reads included, must be what the
 * model gives there. Time is near-linear in the history.
 *
 * Also checked: one revision for each mutation, without gap or reuse (P4); what is acknowledged is
 * in the members' final logs (P1); an answer is not older than what anyone had been told before the
 * call, a mutation's is newer (P2); serializable and old reads equal the state at their revision
 * (P6); the keys of an ended lease go together (P7); effects without acknowledgement belong to
 * requests with unknown outcome, once, not before the call, and refused requests have none (P13).
 *
 * The replay is here, and the revisions that were acknowledged; the others are in
 * unacknowledged-revisions.ts. Answers about keys that are not known are not compared.
 * `figures.unsettledCount` says how often a revision stayed open: a harness that hands over the
 * members' logs gets zero. Not here: authorization, watches, times of leases.
 */

import { type EventLog, mergeLogs } from "./event-log.ts";
import type { History, Operation } from "./history.ts";
import { KnownState } from "./known-state.ts";
import type { LeaseTiming } from "./lease-history.ts";
import { Observations } from "./observations.ts";
import { checkRealTime } from "./real-time-order.ts";
import {
  type InitialState,
  type LoggedEvent,
  type ModelOptions,
  ReferenceModel,
} from "./reference-model.ts";
import { isLocal } from "./request-reach.ts";
import {
  eventsDifference,
  eventsText,
  rangeBodyDifference,
  responseDifference,
} from "./response-difference.ts";
import { type ObservedRange, ResponsePositions } from "./response-positions.ts";
import { type LeaseEnd, UnacknowledgedRevisions } from "./unacknowledged-revisions.ts";
import type { Violation } from "./violation.ts";
import { ViolationList } from "./violation-list.ts";

export interface RevisionOrderOptions extends ModelOptions, LeaseTiming {
  /** What the store held before the history; default a fresh store. */
  readonly initial?: InitialState;
  /** Default 50; the rest is counted in figures.violationsCount. */
  readonly maxViolations?: number;
}

export interface RevisionOrderReport {
  readonly violations: readonly Violation[];
  /** The events of every settled revision, for the other checkers. */
  readonly log: EventLog;
  /** Operation that made each revision; absent for ends of leases and unsettled revisions. */
  readonly authors: ReadonlyMap<number, number>;
  readonly leaseEnds: readonly LeaseEnd[];
  readonly observations: Observations;
  readonly figures: {
    readonly operationsCount: number;
    readonly revisionsCount: number;
    /** Operations with unknown outcome that were found to have happened. */
    readonly foundCount: number;
    /** Revisions whose content stayed unknown. */
    readonly unsettledCount: number;
    /** Answers that could not be compared because of that. */
    readonly skippedCount: number;
    readonly violationsCount: number;
  };
}

export function checkRevisionOrder(
  history: History,
  options: RevisionOrderOptions = {},
): RevisionOrderReport {
  return new Replay(history, options).run();
}

class Replay {
  readonly #operations: readonly Operation[];
  readonly #observations: Observations;
  readonly #violations: ViolationList;
  /** The events that members and watches tell. */
  readonly #known: EventLog;
  readonly #firstRevision: number;
  readonly #lastRevision: number;
  /** Where the final logs of the members end; infinite without logs. */
  readonly #committedEnd: number;
  readonly #places: ResponsePositions;
  readonly #state: KnownState;
  readonly #unacknowledged: UnacknowledgedRevisions;
  /** The mutations that were acknowledged, by their revisions. */
  readonly #authors = new Map<number, number>();
  #skippedCount = 0;

  constructor(history: History, options: RevisionOrderOptions) {
    const { operations, committedLogs } = history;
    const model = new ReferenceModel(options, options.initial);
    const observations = new Observations(history);
    const violations = new ViolationList(options.maxViolations ?? 50);
    const merged = mergeLogs(history);
    for (const violation of merged.violations) violations.add(violation);
    const known = merged.log;
    const first = model.revision;
    const last = Math.max(first, observations.maxRevision, known.lastRevision);
    const places = new ResponsePositions(operations, { first, last }, violations);
    const state = new KnownState(model);
    this.#operations = operations;
    this.#observations = observations;
    this.#violations = violations;
    this.#known = known;
    this.#firstRevision = first;
    this.#lastRevision = last;
    this.#committedEnd =
      committedLogs.length === 0
        ? Number.POSITIVE_INFINITY
        : Math.max(...committedLogs.map((each) => each.toRevision));
    this.#places = places;
    this.#state = state;
    this.#unacknowledged = new UnacknowledgedRevisions({
      history,
      places,
      known,
      observations,
      state,
      violations,
      timing: options,
    });
  }

  run(): RevisionOrderReport {
    for (const operation of this.#operations) {
      checkRealTime(operation, this.#observations, this.#violations);
    }
    const { model } = this.#state;
    this.#checkState(this.#firstRevision);
    for (let r = this.#firstRevision + 1; r <= this.#lastRevision; r++) {
      model.revision = r - 1;
      model.mark();
      this.#advance(r);
      model.revision = r;
      this.#checkState(r);
    }
    const { authors, leaseEnds } = this.#unacknowledged.found();
    return {
      violations: this.#violations.kept,
      log: this.#state.log,
      authors: new Map([...this.#authors, ...authors]),
      leaseEnds,
      observations: this.#observations,
      figures: {
        operationsCount: this.#operations.length,
        revisionsCount: this.#lastRevision - this.#firstRevision,
        foundCount: authors.size,
        unsettledCount: this.#state.unsettledCount,
        skippedCount: this.#skippedCount,
        violationsCount: this.#violations.count,
      },
    };
  }

  // -- one revision

  /** Makes the state of revision `r` from that before it. */
  #advance(r: number): void {
    const events = this.#known.at(r);
    const author = this.#places.authorAt(r) ?? this.#revocationAt(r, events);
    if (author !== undefined) this.#replayAcknowledged(r, author, events);
    else if (events !== undefined) this.#unacknowledged.replayTold(r, events);
    else this.#unacknowledged.replayUntold(r);
  }

  /** A revocation whose answer and effect fit to the revision. */
  #revocationAt(r: number, events: readonly LoggedEvent[] | undefined): Operation | undefined {
    if (events === undefined) return undefined;
    for (const operation of this.#places.revocationsAt(r)) {
      if (this.#state.isEndOf(operation.request.ID, events)) return operation;
    }
    return undefined;
  }

  #replayAcknowledged(
    r: number,
    operation: Operation,
    events: readonly LoggedEvent[] | undefined,
  ): void {
    const state = this.#state;
    this.#authors.set(r, operation.id);
    const isUnsure = state.isUnsureFor(operation);
    const due = state.model.evaluate(operation, operation.answer, isUnsure);
    if (r > this.#committedEnd) {
      const text = `acknowledged at revision ${r}, the members end at ${this.#committedEnd}`;
      this.#violations.report("P1", "lost write", text, [operation]);
    }
    if (isUnsure) {
      this.#skippedCount++;
      if (events !== undefined) {
        state.model.undo();
        state.adopt(r, events);
      }
      state.learnFromDeletion(operation);
      return;
    }
    const difference = events === undefined ? null : eventsDifference(due.events, events);
    if (difference !== null) {
      state.model.undo();
      state.adopt(r, events!);
      this.#reportEvents(r, operation, { due: due.events, given: events!, difference });
      return;
    }
    state.log.set(r, due.events);
    const wrong =
      due.answer === null
        ? `it had to fail: ${due.failure}`
        : responseDifference(operation.method, due.answer, operation.answer!);
    if (wrong !== null) this.#violations.report("P2", "wrong answer", wrong, [operation]);
  }

  #reportEvents(
    r: number,
    operation: Operation,
    events: {
      readonly due: readonly LoggedEvent[];
      readonly given: readonly LoggedEvent[];
      readonly difference: string;
    },
  ): void {
    const { due, given, difference } = events;
    const isPart = given.every(({ name }) => due.some((event) => event.name === name));
    if (isPart) {
      const text = `revision ${r} has ${difference}`;
      this.#violations.report("P2", "wrong content", text, [operation]);
      return;
    }
    const text = `acknowledged at revision ${r}, which has [${eventsText(given)}]`;
    this.#violations.report("P4", "revision reused", text, [operation]);
  }

  // -- answers at one state

  #checkState(r: number): void {
    for (const operation of this.#places.answersAt(r)) this.#checkResponse(r, operation);
    for (const read of this.#places.pastReadsAt(r)) this.#checkRange(read);
  }

  #checkResponse(r: number, operation: Operation): void {
    if (this.#authors.get(r) === operation.id) return;
    if (operation.method === "Range") {
      this.#checkRange({ operation, request: operation.request, answer: operation.answer! });
      return;
    }
    if (this.#state.isUnsureFor(operation)) {
      this.#skippedCount++;
      return;
    }
    const { model } = this.#state;
    model.mark();
    const due = model.evaluate(operation, operation.answer);
    model.undo();
    const violations = this.#violations;
    if (due.answer === null) {
      violations.report("P2", "wrong answer", `it had to fail: ${due.failure}`, [operation]);
    } else if (due.events.length > 0 && operation.method === "LeaseRevoke") {
      const text = `at revision ${r} keys of the revoked lease are left: ${eventsText(due.events)}`;
      violations.report("P7", "lease keys", text, [operation]);
    } else if (due.events.length > 0) {
      const text = `answered without effect, due [${eventsText(due.events)}]`;
      violations.report("P2", "wrong answer", text, [operation]);
    } else {
      const difference = responseDifference(operation.method, due.answer, operation.answer!);
      if (difference === null) return;
      violations.report(isLocal(operation) ? "P6" : "P2", "wrong answer", difference, [operation]);
    }
  }

  #checkRange({ operation, request, answer }: ObservedRange): void {
    if (!this.#state.learnFromRange(request, answer)) {
      this.#skippedCount++;
      return;
    }
    const due = this.#state.model.range(request, 0);
    const difference = rangeBodyDifference(due, answer);
    if (difference === null) return;
    const isPast = request.revision > 0 || isLocal(operation);
    this.#violations.report(isPast ? "P6" : "P2", "wrong answer", difference, [operation]);
  }
}

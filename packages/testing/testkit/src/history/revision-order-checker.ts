/**
 * The main checker (docs/spec/reliability.md 5, number 1). Every response carries a revision, so
 * the order of operations is known. Successful mutations are replayed on the reference model in
 * revision order, and every field of every response, including reads, must match the model at that
 * revision. Runs in near-linear time in the size of the history.
 *
 * It also checks that:
 * - each mutation has one revision, without gaps or reuse (P4);
 * - acknowledged writes are in the members' final logs (P1);
 * - a response's revision is at least the highest revision observed before the call, and the
 *   revision of a mutation is strictly higher (P2);
 * - serializable and historical reads match the state at their revision (P6);
 * - the keys of an expired or revoked lease are deleted atomically (P7);
 * - every unacknowledged effect belongs to a request with an unknown outcome, happens only once,
 *   and does not precede the call (P13);
 * - rejected requests have no effect (P13).
 *
 * This file contains the replay loop and handles acknowledged revisions;
 * unacknowledged-revisions.ts handles the others. Responses that involve keys of unknown state are
 * skipped. `figures.unsettledCount` counts the revisions that stayed unknown, and is zero if the
 * harness supplies the members' logs. Authorization, watches and lease timing are not checked here.
 */

import { type EventLog, mergeLogs } from "./event-log.ts";
import type { History, Operation } from "./history.ts";
import { KnownState } from "./known-state.ts";
import type { LeaseTiming } from "./lease-history.ts";
import { Observations } from "./observations.ts";
import { checkRealTime } from "./real-time-order.ts";
import { type InitialState, type LoggedEvent, ReferenceModel } from "./reference-model.ts";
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

export interface RevisionOrderOptions extends LeaseTiming {
  /** The store's contents before the history. Defaults to an empty store. */
  readonly initial?: InitialState;
  /**
   * Maximum number of violations to report. Defaults to 50. Further violations are only counted, in
   * figures.violationsCount.
   */
  readonly maxViolations?: number;
}

export interface RevisionOrderReport {
  readonly violations: readonly Violation[];
  /** The events of every revision whose content is known, for the other checkers. */
  readonly log: EventLog;
  /**
   * Maps each revision to the operation that created it. Lease expiries and unknown revisions have
   * no entry.
   */
  readonly authors: ReadonlyMap<number, number>;
  readonly leaseEnds: readonly LeaseEnd[];
  readonly observations: Observations;
  readonly figures: {
    readonly operationsCount: number;
    readonly revisionsCount: number;
    /** Number of operations with an unknown outcome that were found to have taken effect. */
    readonly foundCount: number;
    /** Number of revisions whose content is unknown. */
    readonly unsettledCount: number;
    /** Number of responses that could not be checked because of unknown revisions. */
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
  /** The events reported by members and watches. */
  readonly #known: EventLog;
  readonly #firstRevision: number;
  readonly #lastRevision: number;
  /** The last revision in the members' final logs, or Infinity if there are no logs. */
  readonly #committedEnd: number;
  readonly #places: ResponsePositions;
  readonly #state: KnownState;
  readonly #unacknowledged: UnacknowledgedRevisions;
  /** Acknowledged mutations, keyed by revision. */
  readonly #authors = new Map<number, number>();
  #skippedCount = 0;

  constructor(history: History, options: RevisionOrderOptions) {
    const { operations, committedLogs } = history;
    const model = new ReferenceModel(options.initial);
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

  /** Advances the state from revision `r - 1` to `r`. */
  #advance(r: number): void {
    const events = this.#known.at(r);
    const author = this.#places.authorAt(r) ?? this.#revocationAt(r, events);
    if (author !== undefined) this.#replayAcknowledged(r, author, events);
    else if (events !== undefined) this.#unacknowledged.replayObserved(r, events);
    else this.#unacknowledged.replayUnobserved(r);
  }

  /** Returns a revocation whose response and effect match revision `r`, if any. */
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
    const due = state.model.evaluate(operation, operation.response, isUnsure);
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
      due.response === null
        ? `it had to fail: ${due.failure}`
        : responseDifference(operation.method, due.response, operation.response!);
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

  // -- responses at one revision

  #checkState(r: number): void {
    for (const operation of this.#places.responsesAt(r)) this.#checkResponse(r, operation);
    for (const read of this.#places.pastReadsAt(r)) this.#checkRange(read);
  }

  #checkResponse(r: number, operation: Operation): void {
    if (this.#authors.get(r) === operation.id) return;
    if (operation.method === "Range") {
      this.#checkRange({ operation, request: operation.request, response: operation.response! });
      return;
    }
    if (this.#state.isUnsureFor(operation)) {
      this.#skippedCount++;
      return;
    }
    const { model } = this.#state;
    model.mark();
    const due = model.evaluate(operation, operation.response);
    model.undo();
    const violations = this.#violations;
    if (due.response === null) {
      violations.report("P2", "wrong answer", `it had to fail: ${due.failure}`, [operation]);
    } else if (due.events.length > 0 && operation.method === "LeaseRevoke") {
      const text = `at revision ${r} keys of the revoked lease are left: ${eventsText(due.events)}`;
      violations.report("P7", "lease keys", text, [operation]);
    } else if (due.events.length > 0) {
      const text = `answered without effect, due [${eventsText(due.events)}]`;
      violations.report("P2", "wrong answer", text, [operation]);
    } else {
      const difference = responseDifference(operation.method, due.response, operation.response!);
      if (difference === null) return;
      violations.report(isLocal(operation) ? "P6" : "P2", "wrong answer", difference, [operation]);
    }
  }

  #checkRange({ operation, request, response }: ObservedRange): void {
    if (!this.#state.learnFromRange(request, response)) {
      this.#skippedCount++;
      return;
    }
    const due = this.#state.model.range(request, 0);
    const difference = rangeBodyDifference(due, response);
    if (difference === null) return;
    const isPast = request.revision > 0 || isLocal(operation);
    this.#violations.report(isPast ? "P6" : "P2", "wrong answer", difference, [operation]);
  }
}

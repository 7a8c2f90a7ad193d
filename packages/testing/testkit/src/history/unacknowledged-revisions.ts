/**
 * Replays unacknowledged revisions. If a revision's events are known, a request with an unknown
 * outcome or a lease expiry must explain them (P7, P13). Otherwise the events are inferred from the
 * values that reads returned. If that is inconclusive, the affected keys are marked unsure.
 */

import type { mvccpb } from "@kvorum/proto";
import type { EventLog } from "./event-log.ts";
import type { History, Operation } from "./history.ts";
import type { KnownState } from "./known-state.ts";
import {
  earliestEnd,
  type LeaseHistory,
  type LeaseTiming,
  leaseHistories,
} from "./lease-history.ts";
import type { Observations } from "./observations.ts";
import { DELETE, type LoggedEvent, PUT } from "./reference-model.ts";
import { canWrite } from "./request-reach.ts";
import { eventsDifference } from "./response-difference.ts";
import type { ResponsePositions } from "./response-positions.ts";
import { visitSightings } from "./sightings.ts";
import { EffectIndex, EffectMatching, firstAlternatives } from "./unacknowledged-effects.ts";
import { UnexplainedEffects } from "./unexplained-effects.ts";
import type { ViolationList } from "./violation-list.ts";

/** A lease expiry and the revision at which it deleted the lease's keys. */
export interface LeaseEnd {
  readonly lease: bigint;
  readonly revision: number;
}

/** Observed key-values, by key name. */
type Evidence = ReadonlyMap<string, mvccpb.KeyValue>;

/** A possible effect of a revision, and the requests that could have produced it. */
interface Guess {
  readonly events: readonly LoggedEvent[];
  readonly ids: number[];
}

/** The author ID that EffectMatching uses for a lease expiry. */
const NOBODY = -1;
/** Maximum number of requests to evaluate as explanations of a revision with unknown events. */
const MAX_GUESSES = 200;

export class UnacknowledgedRevisions {
  readonly #history: History;
  readonly #operations: readonly Operation[];
  readonly #places: ResponsePositions;
  readonly #known: EventLog;
  readonly #observations: Observations;
  readonly #state: KnownState;
  readonly #violations: ViolationList;
  readonly #timing: LeaseTiming;
  readonly #leases: ReadonlyMap<bigint, LeaseHistory>;
  /** Requests with unknown outcome. */
  readonly #unknown = new EffectIndex();
  readonly #unexplained: UnexplainedEffects;
  readonly #matching = new EffectMatching();
  /** Unacknowledged requests that are known to have created a specific revision. */
  readonly #placed = new Set<number>();
  /** For each revision that a lease expiry may explain, the ID of that lease. */
  readonly #leaseEnded = new Map<number, bigint>();
  /** Observed values for each revision with unknown events. Built on first use. */
  #evidence: ReadonlyMap<number, Evidence> | null = null;
  readonly #isInCallOrder: boolean;
  /** Cursor for callsBefore. Advances with the revision. */
  #callsEnd = 0;

  constructor(parts: {
    readonly history: History;
    readonly places: ResponsePositions;
    /** The events reported by members and watches. */
    readonly known: EventLog;
    readonly observations: Observations;
    readonly state: KnownState;
    readonly violations: ViolationList;
    readonly timing: LeaseTiming;
  }) {
    const { history, observations, state, violations } = parts;
    const { operations } = history;
    this.#history = history;
    this.#operations = operations;
    this.#places = parts.places;
    this.#known = parts.known;
    this.#observations = observations;
    this.#state = state;
    this.#violations = violations;
    this.#timing = parts.timing;
    this.#leases = leaseHistories(history);
    for (const operation of operations) {
      const isUnknown = operation.outcome === "unknown" || operation.outcome === "open";
      if (isUnknown && canWrite(operation)) this.#unknown.add(operation);
    }
    const unknown = this.#unknown;
    this.#unexplained = new UnexplainedEffects({
      operations,
      unknown,
      observations,
      state,
      violations,
    });
    this.#isInCallOrder = operations.every(
      ({ calledAt }, i, all) => i === 0 || all[i - 1]!.calledAt < calledAt,
    );
  }

  /**
   * Returns the authors and lease expiries found so far. The result is final only after the last
   * revision.
   */
  found(): { readonly authors: Map<number, number>; readonly leaseEnds: LeaseEnd[] } {
    const authors = new Map<number, number>();
    const leaseEnds: LeaseEnd[] = [];
    for (const [revision, author] of this.#matching.authors) {
      if (author !== NOBODY) authors.set(revision, author);
      else leaseEnds.push({ revision, lease: this.#leaseEnded.get(revision)! });
    }
    return { authors, leaseEnds };
  }

  /** Replays a revision whose events are known. */
  replayObserved(r: number, events: readonly LoggedEvent[]): void {
    const state = this.#state;
    const lease = state.leaseOf(events);
    const isLeaseEnd = lease !== 0n && state.isEndOf(lease, events);
    const alternatives = this.#explanations(r, events, lease);
    this.#placeAuthor(events, alternatives);
    if (isLeaseEnd) this.#leaseEnded.set(r, lease);
    const isTimely = isLeaseEnd && this.#mayHaveEnded(lease, r);
    if (!this.#matching.explain(r, alternatives, isTimely)) {
      // A premature expiry is reported by the lease checker.
      if (isLeaseEnd) this.#matching.explain(r, [], true);
      else if (!state.isUnsureOf(events)) {
        const spent = alternatives.length > 0 ? this.#spent(alternatives[0]!) : null;
        this.#unexplained.report(r, events, { lease, spent });
      }
    }
    state.adopt(r, events);
  }

  /**
   * Replays a revision whose events are unknown, inferring them from observed values if possible.
   */
  replayUnobserved(r: number): void {
    const state = this.#state;
    const evidence = this.#evidenceAt(r);
    const { guesses, reach, isTooMuch, isLeaseEnd } = this.#guess(r, evidence);
    const isSure = !isTooMuch && state.isSure;
    if (guesses.length === 0 && isSure) this.#reportNobody(r, evidence);
    const [only] = guesses;
    if (guesses.length === 1 && only !== undefined && isSure) {
      // Assume a lease expiry only if no request explains the revision.
      if (this.#matching.explain(r, only.ids, isLeaseEnd && only.ids.length === 0)) {
        this.#placeAuthor(only.events, only.ids);
        // Without evidence this is only a guess, which the other checkers must not rely on.
        if (evidence.size === 0) state.model.adopt(only.events);
        else state.adopt(r, only.events);
        return;
      }
    }
    state.leaveOpen(reach, evidence);
  }

  /**
   * Permanently matches a revision that contains a put to the request that wrote it. The match is
   * certain because every put writes a unique value. A revision that only deletes keys may still be
   * matched to another request later.
   */
  #placeAuthor(events: readonly LoggedEvent[], alternatives: readonly number[]): void {
    if (events.some(({ type }) => type !== DELETE) && alternatives.length === 1) {
      this.#placed.add(alternatives[0]!);
    }
  }

  #spent(id: number): { operation: Operation; revision: number } {
    return { operation: this.#operations[id]!, revision: this.#matching.revisionOf(id) };
  }

  /**
   * Whether `lease` could have expired at revision `r`. This requires that its TTL had elapsed and
   * that no later put uses the lease.
   */
  #mayHaveEnded(lease: bigint, r: number): boolean {
    const history = this.#leases.get(lease);
    // If the ID was granted twice, it is unknown which grant applies.
    if (history === undefined || history.grants.length !== 1) return true;
    if (this.#places.lastPutOf(lease) > r) return false;
    const seenMs = this.#observations.firstSeenMs(r);
    return seenMs >= earliestEnd(history, seenMs, this.#timing).dueMs;
  }

  /** Returns the IDs of requests that would have produced `events`, preferring unmatched ones. */
  #explanations(r: number, events: readonly LoggedEvent[], lease: bigint): number[] {
    if (events.length === 0) return [];
    const end = this.#callsBefore(r);
    const isOptional = this.#state.isEndOf(lease, events) && this.#mayHaveEnded(lease, r);
    const fits = (id: number): boolean =>
      this.#isCalledBefore(r, id) && this.#state.wouldMake(this.#operations[id]!, events);
    const unused = firstAlternatives(
      this.#unknown.candidates(events, lease, end),
      (id) => !this.#matching.isUsed(id) && fits(id),
      isOptional,
    );
    if (unused.length > 0) return unused;
    return firstAlternatives(
      this.#unknown.candidates(events, lease, end),
      (id) => this.#matching.isUsed(id) && fits(id),
      isOptional,
    );
  }

  /** Whether the request was sent before any client observed revision `r`. */
  #isCalledBefore(r: number, id: number): boolean {
    return this.#observations.floorAt(this.#operations[id]!.calledAt) < r;
  }

  /**
   * Returns the lowest ID such that every operation with that ID or a higher ID was sent after
   * revision `r` was observed.
   */
  #callsBefore(r: number): number {
    const { length } = this.#operations;
    if (!this.#isInCallOrder) return length;
    let end = this.#callsEnd;
    while (end < length && this.#isCalledBefore(r, end)) end++;
    this.#callsEnd = end;
    return end;
  }

  /** Returns all distinct possible effects of revision `r` that are consistent with `evidence`. */
  #guess(
    r: number,
    evidence: Evidence,
  ): {
    readonly guesses: readonly Guess[];
    /** Keys that may have changed. */
    readonly reach: Set<string>;
    /** Whether there were too many candidate requests to evaluate them all. */
    readonly isTooMuch: boolean;
    readonly isLeaseEnd: boolean;
  } {
    const state = this.#state;
    const guesses = new Map<string, Guess>();
    const reach = new Set<string>();
    const consider = (id: number, events: readonly LoggedEvent[]): void => {
      if (events.length === 0 || !contains(events, evidence)) return;
      for (const { name } of events) reach.add(name);
      const key = effectKey(events);
      const guess = guesses.get(key);
      if (guess === undefined) guesses.set(key, { events, ids: id === NOBODY ? [] : [id] });
      else if (id !== NOBODY) guess.ids.push(id);
    };
    let count = 0;
    for (const id of this.#unknown.ids) {
      if (this.#placed.has(id) || !this.#isCalledBefore(r, id)) continue;
      const operation = this.#operations[id]!;
      // A comparison on unsure keys could go either way, so include both branches.
      state.addReach(operation, reach);
      if (++count <= MAX_GUESSES) consider(id, state.effectOf(operation));
    }
    for (const operation of this.#places.revocationsAt(r)) {
      consider(operation.id, state.effectOf(operation));
    }
    let isLeaseEnd = false;
    if (evidence.size === 0) {
      for (const lease of state.model.leases()) {
        const before = guesses.size;
        consider(NOBODY, state.effectOfEnd(lease));
        if (guesses.size > before) this.#leaseEnded.set(r, lease);
        isLeaseEnd = true;
      }
    }
    return { guesses: [...guesses.values()], reach, isTooMuch: count > MAX_GUESSES, isLeaseEnd };
  }

  #reportNobody(r: number, evidence: Evidence): void {
    if (evidence.size === 0) {
      this.#violations.report("P4", "revision gap", `nobody made revision ${r}`, []);
      return;
    }
    const events = [...evidence].map(([name, kv]) => putOf(name, kv));
    this.#unexplained.report(r, events, { lease: 0n, spent: null });
  }

  #evidenceAt(r: number): Evidence {
    this.#evidence ??= this.#gatherEvidence();
    return this.#evidence.get(r) ?? new Map();
  }

  #gatherEvidence(): ReadonlyMap<number, Evidence> {
    const evidence = new Map<number, Map<string, mvccpb.KeyValue>>();
    visitSightings(this.#history, (name, kv) => {
      const r = kv.modRevision;
      if (this.#places.authorAt(r) !== undefined || this.#known.at(r) !== undefined) return;
      const kvs = evidence.get(r);
      if (kvs === undefined) evidence.set(r, new Map([[name, kv]]));
      else kvs.set(name, kv);
    });
    return evidence;
  }
}

function putOf(name: string, kv: mvccpb.KeyValue): LoggedEvent {
  return { type: PUT, name, kv, previous: null };
}

/** Whether `events` produce every value in `evidence`. */
function contains(events: readonly LoggedEvent[], evidence: Evidence): boolean {
  let found = 0;
  for (const event of events) {
    const kv = evidence.get(event.name);
    if (kv === undefined) continue;
    if (eventsDifference([putOf(event.name, kv)], [event]) !== null) return false;
    found++;
  }
  return found === evidence.size;
}

/** Returns a map key that is equal for equal effects. */
function effectKey(events: readonly LoggedEvent[]): string {
  return events
    .map(({ type, name, kv }) => JSON.stringify([type, name, `${kv.lease}`, [...kv.value]]))
    .join();
}

/**
 * Diagnoses a revision that no request with an unknown outcome can explain. The cause may be a
 * revision gap, a request that took effect twice or before it was sent, a rejected request that
 * took effect, or a partial deletion of a lease's keys.
 */

import type { Operation } from "./history.ts";
import type { KnownState } from "./known-state.ts";
import { type Observations, revisionReported } from "./observations.ts";
import { DELETE, type LoggedEvent } from "./reference-model.ts";
import { canWrite } from "./request-reach.ts";
import { eventsDifference, eventsText } from "./response-difference.ts";
import { EffectIndex } from "./unacknowledged-effects.ts";
import type { ViolationList } from "./violation-list.ts";

export interface UnexplainedHints {
  /** The lease of the first deleted key, or 0. */
  readonly lease: bigint;
  /** A request that would explain the revision but is already matched to another revision. */
  readonly spent: { readonly operation: Operation; readonly revision: number } | null;
}

export class UnexplainedEffects {
  readonly #operations: readonly Operation[];
  readonly #unknown: EffectIndex;
  readonly #observations: Observations;
  readonly #state: KnownState;
  readonly #violations: ViolationList;
  /** Index of requests with a known outcome. Built on first use. */
  #others: EffectIndex | null = null;

  constructor(parts: {
    readonly operations: readonly Operation[];
    /** Requests with unknown outcome. */
    readonly unknown: EffectIndex;
    readonly observations: Observations;
    readonly state: KnownState;
    readonly violations: ViolationList;
  }) {
    this.#operations = parts.operations;
    this.#unknown = parts.unknown;
    this.#observations = parts.observations;
    this.#state = parts.state;
    this.#violations = parts.violations;
  }

  report(r: number, events: readonly LoggedEvent[], { lease, spent }: UnexplainedHints): void {
    const text = `revision ${r} has [${eventsText(events)}]`;
    const violations = this.#violations;
    if (events.length === 0) {
      violations.report("P4", "revision gap", `${text}: a revision without events`, []);
      return;
    }
    if (spent !== null) {
      const detail = `${text}: happened before at revision ${spent.revision}`;
      violations.report("P13", "done twice", detail, [spent.operation]);
      return;
    }
    const names = this.#state.model.namesOf(lease);
    if (lease !== 0n && names.length > events.length) {
      const isLease = events.every(({ type, name }) => type === DELETE && names.includes(name));
      if (isLease) {
        const detail = `${text}: lease ${lease} has the keys ${names.join(" ")}`;
        violations.report("P7", "lease keys", detail, []);
        return;
      }
    }
    if (this.#reportKnownOutcome(text, events, lease)) return;
    if (this.#reportUnknownOutcome(r, text, events, lease)) return;
    violations.report("P13", "unexplained effect", `${text}: no request may have done that`, []);
  }

  /** Reports an effect of a request that was rejected or was acknowledged at another revision. */
  #reportKnownOutcome(text: string, events: readonly LoggedEvent[], lease: bigint): boolean {
    for (const id of this.#otherIndex().candidates(events, lease, this.#operations.length)) {
      const operation = this.#operations[id]!;
      if (!this.#state.wouldMake(operation, events)) continue;
      if (operation.outcome === "rejected") {
        this.#violations.report("P13", "refused effect", `${text}: it was refused`, [operation]);
      } else {
        const detail = `${text}: acknowledged at revision ${revisionReported(operation)}`;
        this.#violations.report("P13", "done twice", detail, [operation]);
      }
      return true;
    }
    return false;
  }

  /**
   * Reports an effect that happened before its request was sent, or that does not exactly match the
   * request.
   */
  #reportUnknownOutcome(
    r: number,
    text: string,
    events: readonly LoggedEvent[],
    lease: bigint,
  ): boolean {
    for (const id of this.#unknown.candidates(events, lease, this.#operations.length)) {
      const operation = this.#operations[id]!;
      const floor = this.#observations.floorAt(operation.calledAt);
      if (floor >= r) {
        const detail = `${text}: at its call revision ${floor} had been told`;
        this.#violations.report("P13", "effect before call", detail, [operation]);
        return true;
      }
      const due = this.#state.effectOf(operation);
      if (due.length === 0) continue;
      const difference = eventsDifference(due, events);
      this.#violations.report("P13", "wrong content", `${text}: ${difference}`, [operation]);
      return true;
    }
    return false;
  }

  #otherIndex(): EffectIndex {
    if (this.#others === null) {
      this.#others = new EffectIndex();
      for (const operation of this.#operations) {
        const isOther = operation.outcome === "rejected" || operation.outcome === "done";
        if (isOther && canWrite(operation)) this.#others.add(operation);
      }
    }
    return this.#others;
  }
}

/**
 * The state that a replay has reached, as far as the history tells it: the reference model, and the
 * keys about which it may be wrong, because a revision was not told. These count as unsure until
 * something shows them.
 */

import type { etcdserverpb, mvccpb } from "@kvorum/proto";
import { EventLog } from "./event-log.ts";
import type { Operation } from "./history.ts";
import { DELETE, isInRange, type LoggedEvent, type ReferenceModel } from "./reference-model.ts";
import { visitReach } from "./request-reach.ts";
import { eventsDifference } from "./response-difference.ts";

export class KnownState {
  readonly model: ReferenceModel;
  /** The events of every settled revision. */
  readonly log = new EventLog();
  /** Revisions whose content stayed unknown. */
  unsettledCount = 0;
  readonly #unsure = new Set<string>();

  constructor(model: ReferenceModel) {
    this.model = model;
  }

  get isSure(): boolean {
    return this.#unsure.size === 0;
  }

  /** What the request would do now. */
  effectOf(operation: Operation): readonly LoggedEvent[] {
    const { events } = this.model.evaluate(operation, null);
    this.model.undo();
    return events;
  }

  /** Whether the request would have just these events now. */
  wouldMake(operation: Operation, events: readonly LoggedEvent[]): boolean {
    const due = this.effectOf(operation);
    return due.length > 0 && eventsDifference(due, events) === null;
  }

  /** What the end of the lease would do now. */
  effectOfEnd(lease: bigint): readonly LoggedEvent[] {
    const events = this.model.endLease(lease);
    this.model.undo();
    return events;
  }

  /** The lease of the first key that goes; 0 if the revision is not made of deletions. */
  leaseOf(events: readonly LoggedEvent[]): bigint {
    const first = events[0];
    if (first === undefined || first.type !== DELETE) return 0n;
    return this.model.get(first.name)?.lease ?? 0n;
  }

  /** Whether the events are the end of the lease: all its keys go. */
  isEndOf(lease: bigint, events: readonly LoggedEvent[]): boolean {
    const names = this.model.namesOf(lease);
    return (
      names.length > 0 &&
      names.length === events.length &&
      events.every(({ type, name }, i) => type === DELETE && name === names[i])
    );
  }

  /** Carries out what is known to have happened at a revision. */
  adopt(revision: number, events: readonly LoggedEvent[]): void {
    // The previous values come from this state, not from who told the events.
    const settled = events.map((event): LoggedEvent => {
      const previous = this.model.get(event.name) ?? null;
      return { type: event.type, name: event.name, kv: event.kv, previous };
    });
    if (this.isUnsureOf(events)) this.unsettledCount++;
    else this.log.set(revision, settled);
    this.model.adopt(events);
    for (const { name } of events) this.#unsure.delete(name);
  }

  /** Leaves a revision open that may have changed the keys `names`, `shown` being all that is known. */
  leaveOpen(names: ReadonlySet<string>, shown: ReadonlyMap<string, mvccpb.KeyValue>): void {
    this.unsettledCount++;
    for (const name of names) this.#unsure.add(name);
    for (const [name, kv] of shown) this.#learn(name, kv);
  }

  isUnsureOf(events: readonly LoggedEvent[]): boolean {
    return events.some(({ name }) => this.#unsure.has(name));
  }

  /** Whether the answer or the effect of a request depends on unsure keys. */
  isUnsureFor(operation: Operation): boolean {
    if (this.isSure) return false;
    let isUnsure = operation.method === "LeaseRevoke";
    const visitRange = (key: Uint8Array, rangeEnd: Uint8Array): void => {
      isUnsure ||= this.#unsureIn(key, rangeEnd).length > 0;
    };
    visitReach(operation, {
      put: (name) => {
        isUnsure ||= this.#unsure.has(name);
      },
      delete: visitRange,
      read: visitRange,
      revoke: () => {},
    });
    return isUnsure;
  }

  /**
   * Takes the unsure keys of a range from its answer.
   * @returns false where the answer does not show them whole.
   */
  learnFromRange(
    request: etcdserverpb.RangeRequest,
    response: etcdserverpb.RangeResponse,
  ): boolean {
    const unsure = this.#unsureIn(request.key, request.rangeEnd);
    if (unsure.length === 0) return true;
    if (!isPlainRange(request)) return false;
    this.model.mark();
    for (const name of unsure) {
      this.#learn(
        name,
        response.kvs.find((each) => sameName(each.key, name)),
      );
    }
    return true;
  }

  /** What a stand-alone deletion covers is absent now, whatever it was. */
  learnFromDeletion(operation: Operation): void {
    if (operation.method !== "DeleteRange") return;
    const { key, rangeEnd } = operation.request;
    for (const name of this.#unsureIn(key, rangeEnd)) this.#learn(name, undefined);
  }

  /** Adds the keys that a request may change now, whichever branch it takes. */
  addReach(operation: Operation, names: Set<string>): void {
    visitReach(operation, {
      put: (name) => names.add(name),
      delete: (key, rangeEnd) => {
        for (const name of this.model.namesIn(key, rangeEnd)) names.add(name);
      },
      read: () => {},
      revoke: (lease) => {
        for (const name of this.model.namesOf(lease)) names.add(name);
      },
    });
  }

  #learn(name: string, kv: mvccpb.KeyValue | undefined): void {
    this.model.correct(name, kv);
    this.#unsure.delete(name);
  }

  #unsureIn(key: Uint8Array, rangeEnd: Uint8Array): string[] {
    if (this.isSure) return [];
    return [...this.#unsure].filter((name) => isInRange(name, key, rangeEnd));
  }
}

function sameName(key: Uint8Array, name: string): boolean {
  return key.length === name.length && isInRange(name, key, new Uint8Array(0));
}

/** Whether the answer shows the full state of every key in the range. */
function isPlainRange(request: etcdserverpb.RangeRequest): boolean {
  return (
    request.limit <= 0 &&
    !request.keysOnly &&
    !request.countOnly &&
    request.minModRevision === 0 &&
    request.maxModRevision === 0 &&
    request.minCreateRevision === 0 &&
    request.maxCreateRevision === 0
  );
}

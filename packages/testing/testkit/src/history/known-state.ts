/**
 * The store's state during a replay, as far as it can be derived from the history. Holds the
 * reference model and the set of "unsure" keys. A key is unsure if a revision with unknown events
 * may have changed it. It stays unsure until a response or event reveals its value.
 */

import type { etcdserverpb, mvccpb } from "@kvorum/proto";
import { EventLog } from "./event-log.ts";
import type { Operation } from "./history.ts";
import { DELETE, isInRange, type LoggedEvent, type ReferenceModel } from "./reference-model.ts";
import { visitReach } from "./request-reach.ts";
import { eventsDifference } from "./response-difference.ts";

export class KnownState {
  readonly model: ReferenceModel;
  /** The events of every revision whose content is known. */
  readonly log = new EventLog();
  /** Number of revisions whose content is unknown. */
  unsettledCount = 0;
  readonly #unsure = new Set<string>();

  constructor(model: ReferenceModel) {
    this.model = model;
  }

  get isSure(): boolean {
    return this.#unsure.size === 0;
  }

  /** Returns the events that `operation` would produce in the current state. */
  effectOf(operation: Operation): readonly LoggedEvent[] {
    const { events } = this.model.evaluate(operation, null);
    this.model.undo();
    return events;
  }

  /** Whether `operation` would produce exactly `events` in the current state. */
  wouldMake(operation: Operation, events: readonly LoggedEvent[]): boolean {
    const due = this.effectOf(operation);
    return due.length > 0 && eventsDifference(due, events) === null;
  }

  /** Returns the events that revoking `lease` would produce in the current state. */
  effectOfEnd(lease: bigint): readonly LoggedEvent[] {
    const events = this.model.endLease(lease);
    this.model.undo();
    return events;
  }

  /**
   * Returns the lease of the first deleted key, or 0 if `events` does not start with a deletion.
   */
  leaseOf(events: readonly LoggedEvent[]): bigint {
    const first = events[0];
    if (first === undefined || first.type !== DELETE) return 0n;
    return this.model.get(first.name)?.lease ?? 0n;
  }

  /** Whether `events` delete exactly the keys of `lease`, as its expiry or revocation would. */
  isEndOf(lease: bigint, events: readonly LoggedEvent[]): boolean {
    const names = this.model.namesOf(lease);
    return (
      names.length > 0 &&
      names.length === events.length &&
      events.every(({ type, name }, i) => type === DELETE && name === names[i])
    );
  }

  /** Applies the known events of a revision. */
  adopt(revision: number, events: readonly LoggedEvent[]): void {
    // Take the previous values from the replayed state, not from the log or watch that reported the
    // events.
    const settled = events.map((event): LoggedEvent => {
      const previous = this.model.get(event.name) ?? null;
      return { type: event.type, name: event.name, kv: event.kv, previous };
    });
    if (this.isUnsureOf(events)) this.unsettledCount++;
    else this.log.set(revision, settled);
    this.model.adopt(events);
    for (const { name } of events) this.#unsure.delete(name);
  }

  /**
   * Records a revision whose events are unknown and which may have changed the keys in `names`.
   * `shown` holds the key-value pairs that are known for that revision.
   */
  leaveOpen(names: ReadonlySet<string>, shown: ReadonlyMap<string, mvccpb.KeyValue>): void {
    this.unsettledCount++;
    for (const name of names) this.#unsure.add(name);
    for (const [name, kv] of shown) this.#learn(name, kv);
  }

  isUnsureOf(events: readonly LoggedEvent[]): boolean {
    return events.some(({ name }) => this.#unsure.has(name));
  }

  /** Whether the response or effect of `operation` depends on unsure keys. */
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
   * Uses a range response to resolve the unsure keys in that range.
   * @returns false if the response does not contain the full state of those keys.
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

  /** Marks the unsure keys covered by a standalone DeleteRange as absent. */
  learnFromDeletion(operation: Operation): void {
    if (operation.method !== "DeleteRange") return;
    const { key, rangeEnd } = operation.request;
    for (const name of this.#unsureIn(key, rangeEnd)) this.#learn(name, undefined);
  }

  /**
   * Adds to `names` every key that `operation` could change in the current state. For a
   * transaction, both branches are considered.
   */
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

/** Whether the response to `request` contains the full state of every key in the range. */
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

/**
 * The most recent events of the v2 store, one per index without gaps. Internal changes and
 * refreshes have events too. The history is limited by both count and size. The size limit is
 * needed because events retain overwritten and deleted values, so deleting keys would otherwise not
 * free memory or disk space.
 */

import type { KeyspaceEvent } from "./keyspace-event.ts";
import { HISTORY_BYTES, HISTORY_EVENTS } from "./limits.ts";

export class EventHistory {
  #events: KeyspaceEvent[] = [];
  #sizeBytes = 0;

  /** The index of the oldest event, or 0 if the history is empty. */
  get firstIndex(): number {
    return this.#events[0]?.node.modifiedIndex ?? 0;
  }

  /**
   * Appends an event, then evicts the oldest events until the history is within its limits. The new
   * event is always kept.
   */
  add(event: KeyspaceEvent): void {
    const events = this.#events;
    events.push(event);
    this.#sizeBytes += sizeOf(event);
    while (
      events.length > HISTORY_EVENTS ||
      (this.#sizeBytes > HISTORY_BYTES && events.length > 1)
    ) {
      this.#sizeBytes -= sizeOf(events.shift()!);
    }
  }

  /** The events at or after `index`, oldest first. */
  from(index: number): readonly KeyspaceEvent[] {
    return this.#events.slice(Math.max(0, index - this.firstIndex));
  }

  clear(): void {
    this.#events = [];
    this.#sizeBytes = 0;
  }
}

function sizeOf({ node, previous }: KeyspaceEvent): number {
  return node.path.length + (node.value?.length ?? 0) + (previous?.value?.length ?? 0);
}

/**
 * A watch on the cluster that never waits for a future revision there. A member drops the progress
 * requests of a stream that has such a watch, and the proxy's clients share that stream.
 *
 * If the member has not reached the start revision, this watch is replaced by one that starts at the
 * current revision, and earlier events are filtered here. That also applies after a reconnect,
 * because a watch on an idle cluster resumes at the next revision.
 */

import { eventsOf, type Watch, type WatchResponse } from "@kvorum/transport";

export class UpstreamWatch implements Watch {
  readonly #open: (startRevision: number) => Watch;
  /** The first revision that has not been delivered. 0 until a watch from now on is created. */
  #nextRevision: number;
  #inner: Watch;
  /** Whether `#inner` was opened at the current revision instead of `#nextRevision`. */
  #startsEarly = false;
  #innerCreationsCount = 0;
  #yieldedCreationsCount = 0;
  #isCanceled = false;

  /** @param open - opens a watch that yields its creation responses. */
  constructor(open: (startRevision: number) => Watch, startRevision: number) {
    this.#open = open;
    this.#nextRevision = startRevision;
    this.#inner = open(startRevision);
  }

  get interruptionsCount(): number {
    const isLive = this.#inner.interruptionsCount < this.#innerCreationsCount;
    return this.#yieldedCreationsCount - (isLive ? 1 : 0);
  }

  cancel(): void {
    this.#isCanceled = true;
    this.#inner.cancel();
  }

  async *[Symbol.asyncIterator](): AsyncIterator<WatchResponse> {
    for (let inner: Watch | null = null; inner !== this.#inner;) {
      inner = this.#inner;
      for await (const response of inner) {
        if (this.#isCanceled) return;
        const start = this.#replacementStart(response);
        if (start !== null) {
          this.#replace(start);
          break;
        }
        const filtered = this.#advance(response);
        if (filtered !== null) yield filtered;
      }
    }
  }

  /** Returns the start revision of a watch that must replace `#inner`, or null to keep it. */
  #replacementStart({ created, canceled, compactRevision, header }: WatchResponse): number | null {
    const next = this.#nextRevision;
    if (canceled) {
      const needsNothingCompacted = compactRevision > 0 && compactRevision <= next;
      return this.#startsEarly && needsNothingCompacted ? next : null;
    }
    if (!created || header === null) return null;
    const isFuture = header.revision < next;
    // The member may have reached the revision while the replacement was in flight.
    if (this.#startsEarly && this.#innerCreationsCount === 0) return isFuture ? null : next;
    return isFuture ? 0 : null;
  }

  #replace(startRevision: number): void {
    // Cancel first, so that the replacement does not count against a limit on watches.
    this.#inner.cancel();
    this.#inner = this.#open(startRevision);
    this.#startsEarly = startRevision === 0;
    this.#innerCreationsCount = 0;
  }

  /** Returns the response without the events before `#nextRevision`, or null if it has no others. */
  #advance(response: WatchResponse): WatchResponse | null {
    const { header } = response;
    const next = this.#nextRevision;
    if (response.canceled) return response;
    if (response.created) {
      this.#innerCreationsCount++;
      this.#yieldedCreationsCount++;
      if (next === 0) this.#nextRevision = (header?.revision ?? 0) + 1;
      return response;
    }
    const { count, firstRevision, lastRevision } = eventsOf(response);
    const revision = count > 0 ? lastRevision : (header?.revision ?? 0);
    // Progress without a watch ID may overtake events.
    if (response.watchId >= 0n) this.#nextRevision = Math.max(next, revision + 1);
    if (count === 0 || firstRevision >= next) return response;
    if (revision < next) return null;
    return { ...response, events: response.events.filter(({ kv }) => kv!.modRevision >= next) };
  }
}

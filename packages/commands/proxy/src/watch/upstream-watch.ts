/**
 * A watch on the cluster that never waits for a future revision there. A member drops the progress
 * requests of a stream that has such a watch, and the proxy's clients share that stream.
 *
 * If the member has not reached the start revision, this watch is replaced by one that starts at the
 * current revision, and earlier events are filtered here. That also applies after a reconnect,
 * because a watch on an idle cluster resumes at the next revision.
 *
 * A restored cluster cancels a watch that starts beyond its next revision. To learn of that, a probe
 * waits for the start revision on a separate stream.
 */

import { ClientError, eventsOf, type Watch, type WatchResponse } from "@kvorum/transport";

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
  readonly #openProbe: (startRevision: number) => Watch;
  #probe: Watch | null = null;
  /** The probe's cancellation, if the cluster has lost the start revision. */
  #loss: WatchResponse | null = null;

  /**
   * @param open - opens a watch that yields its creation responses.
   * @param openProbe - does the same on a stream whose progress requests may be dropped.
   */
  constructor(
    open: (startRevision: number) => Watch,
    startRevision: number,
    openProbe: (startRevision: number) => Watch,
  ) {
    this.#open = open;
    this.#openProbe = openProbe;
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
    this.#stopProbe();
  }

  async *[Symbol.asyncIterator](): AsyncIterator<WatchResponse> {
    for (let inner: Watch | null = null; inner !== this.#inner;) {
      inner = this.#inner;
      for await (const response of inner) {
        if (this.#isCanceled) return;
        const start = this.#replacementStart(response);
        if (start !== null) {
          this.#replace(start);
          if (start === 0 && response.header!.revision + 1 < this.#nextRevision)
            void this.#runProbe();
          break;
        }
        const filtered = this.#advance(response);
        if (filtered !== null) yield filtered;
      }
    }
    if (this.#loss !== null && !this.#isCanceled) yield this.#loss;
  }

  async #runProbe(): Promise<void> {
    const start = this.#nextRevision;
    const probe = this.#openProbe(start);
    this.#probe = probe;
    try {
      for await (const response of probe) {
        const { compactRevision } = response;
        if (this.#probe !== probe || compactRevision <= 0 || compactRevision >= start) continue;
        this.#loss = response;
        this.#inner.cancel();
      }
    } catch (error) {
      // The watch itself has the same caller and keys, so it receives and reports such an error too.
      if (!(error instanceof ClientError)) throw error;
    }
  }

  #stopProbe(): void {
    this.#probe?.cancel();
    this.#probe = null;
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
    this.#stopProbe();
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
    if (revision + 1 >= next) this.#stopProbe();
    // Progress without a watch ID may overtake events.
    if (response.watchId >= 0n) this.#nextRevision = Math.max(next, revision + 1);
    if (count === 0 || firstRevision >= next) return response;
    if (revision < next) return null;
    return { ...response, events: response.events.filter(({ kv }) => kv!.modRevision >= next) };
  }
}

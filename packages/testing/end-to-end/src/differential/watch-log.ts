/**
 * Records one server's watch stream: the control responses (created, canceled, progress) in order,
 * and each watcher's events. Also checks the invariants of each response: whole revisions,
 * ascending order, and a header revision no lower than that of its events.
 */

import { etcdserverpb, type mvccpb } from "@kvorum/proto";
import type { RawClient, RawStream } from "@kvorum/testkit";

export class WatchLog {
  readonly controls: etcdserverpb.WatchResponse[] = [];
  readonly eventsOf = new Map<bigint, mvccpb.Event[]>();
  /** The first invariant violation, or null if there has been none. */
  violation: string | null = null;
  readonly #stream: RawStream;
  /** The last revision delivered to each watcher, and whether more fragments of it may follow. */
  readonly #last = new Map<bigint, { revision: number; isFragment: boolean }>();

  constructor(client: RawClient) {
    this.#stream = client.stream("/etcdserverpb.Watch/Watch", {
      onMessage: (message) => this.#receive(etcdserverpb.decodeWatchResponse(message)),
      onEnd: (status, message) => {
        this.violation ??= `the stream ended with ${status} ${message}`;
      },
    });
  }

  send(request: Uint8Array): void {
    this.#stream.send(request);
  }

  cancel(): void {
    this.violation ??= "canceled here";
    this.#stream.cancel();
  }

  events(watchId: bigint): mvccpb.Event[] {
    let events = this.eventsOf.get(watchId);
    if (events === undefined) {
      events = [];
      this.eventsOf.set(watchId, events);
    }
    return events;
  }

  /** Clears a watcher's state, so that its ID can be reused. */
  forget(watchId: bigint): void {
    this.eventsOf.delete(watchId);
    this.#last.delete(watchId);
  }

  #receive(response: etcdserverpb.WatchResponse): void {
    const { watchId, events } = response;
    if (events.length === 0) {
      this.controls.push(response);
      return;
    }
    if (response.created || response.canceled) {
      this.violation ??= `watch ${watchId}: events in a control response`;
    }
    const last = this.#last.get(watchId) ?? { revision: 0, isFragment: false };
    let revision = last.revision;
    for (const [i, event] of events.entries()) {
      const next = event.kv?.modRevision ?? 0;
      const continues = i === 0 && last.isFragment;
      if (next < revision || (i === 0 && next === revision && !continues)) {
        this.violation ??= `watch ${watchId}: revision ${next} after ${revision}`;
      }
      revision = next;
    }
    const headerRevision = response.header?.revision ?? 0;
    if (headerRevision < revision) {
      this.violation ??= `watch ${watchId}: header revision ${headerRevision}, events up to ${revision}`;
    }
    this.#last.set(watchId, { revision, isFragment: response.fragment });
    this.events(watchId).push(...events);
  }
}

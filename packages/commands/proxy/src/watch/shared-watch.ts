/**
 * One upstream watch, shared by all watchers that watch the same keys and are at the same position.
 *
 * `position` is the revision up to which all events for these keys have been delivered. A watcher
 * that starts at revision S may join if there is no event for the keys between S and the position.
 * The check uses `lastEvent`. Events from before the watch started are unknown, so `lastEvent`
 * initially assumes that there was an event just before the start.
 *
 * A watch that starts at a past revision serves its watchers separately until it has caught up. The
 * watchers then move to the watch that is already at the current revision. Each watcher skips the
 * events it has already seen, so no event is duplicated or lost.
 */

import type { Watch, WatchResponse } from "@kvorum/client";
import type { etcdserverpb } from "@kvorum/proto";
import { EventView, type ViewOptions } from "./event-view.ts";

export type Header = etcdserverpb.ResponseHeader;

/** The interface through which a shared watch notifies a client's watcher. */
export interface SharedWatcher extends ViewOptions {
  /**
   * The first revision that the watcher has not seen. Until the watcher is created, 0 means the
   * current revision.
   */
  nextRevision: number;
  created(header: Header): void;
  /** Delivers events. The watcher may remove itself during the call. */
  events(view: EventView): void;
  /**
   * Reports that all events up to the header's revision have been delivered.
   *
   * @param isSure - false if the report comes from a member that runs an older etcd version. Such a
   *   member may report progress while events are still in flight.
   */
  progress(header: Header, isSure: boolean): void;
  canceled(response: WatchResponse): void;
  failed(error: unknown): void;
}

export interface SharedWatchOptions {
  readonly open: (startRevision: number) => Watch;
  /** 0 to start at the current revision. */
  readonly startRevision: number;
  /** Strips the namespace prefix from the keys. */
  readonly localize: (response: WatchResponse) => WatchResponse;
  /** `onProgress` is called when the watch has advanced, and `onEnd` when it has closed. */
  readonly onProgress: (watch: SharedWatch) => void;
  readonly onEnd: (watch: SharedWatch) => void;
}

export class SharedWatch {
  readonly watchers = new Set<SharedWatcher>();
  readonly startRevision: number;
  /** Whether the watch has caught up, so that it delivers only new events. */
  isCurrent: boolean;
  #position = 0;
  #lastEvent = 0;
  #header: Header | null = null;
  #isEnded = false;
  readonly #options: SharedWatchOptions;
  readonly #watch: Watch;

  constructor(options: SharedWatchOptions) {
    this.#options = options;
    this.startRevision = options.startRevision;
    this.isCurrent = options.startRevision === 0;
    this.#lastEvent = Math.max(0, options.startRevision - 1);
    this.#position = this.#lastEvent;
    this.#watch = options.open(options.startRevision);
    void this.#run();
  }

  get isEnded(): boolean {
    return this.#isEnded;
  }

  /** Whether a watcher that starts at `nextRevision` can join without missing events. */
  canTake(nextRevision: number): boolean {
    if (this.#isEnded) return false;
    if (nextRevision === 0) return this.isCurrent;
    // If a watch starts at the current revision, that revision is unknown until the watch is
    // created.
    if (this.startRevision === 0 && this.#header === null) return false;
    return nextRevision > this.#lastEvent;
  }

  add(watcher: SharedWatcher): void {
    this.watchers.add(watcher);
    if (this.#header !== null) this.#announce(watcher, this.#header);
  }

  /** Removes a watcher, and closes the watch if no watchers remain. */
  remove(watcher: SharedWatcher): void {
    this.watchers.delete(watcher);
    if (this.watchers.size === 0) this.close();
  }

  close(): void {
    if (this.#isEnded) return;
    this.#isEnded = true;
    this.#watch.cancel();
    this.#options.onEnd(this);
  }

  /**
   * Moves all watchers to `other`, unless that would make them miss events. Returns whether they
   * were moved.
   */
  moveTo(other: SharedWatch): boolean {
    if (!other.canTake(this.#position + 1)) return false;
    const watchers = [...this.watchers];
    this.watchers.clear();
    for (const watcher of watchers) other.watchers.add(watcher);
    this.close();
    return true;
  }

  async #run(): Promise<void> {
    try {
      for await (const response of this.#watch) {
        if (this.#isEnded) return;
        this.#take(response);
      }
    } catch (error) {
      for (const watcher of [...this.watchers]) watcher.failed(error);
    }
    this.close();
  }

  #take(response: WatchResponse): void {
    const { header } = response;
    if (response.canceled) {
      for (const watcher of [...this.watchers]) watcher.canceled(response);
      this.watchers.clear();
      this.close();
      return;
    }
    if (response.created) {
      // Ignore a repeated creation after a reconnect; the watchers were already notified.
      if (this.#header !== null || header === null) return;
      this.#header = header;
      if (this.startRevision === 0) {
        this.#position = header.revision;
        this.#lastEvent = header.revision;
      }
      for (const watcher of [...this.watchers]) this.#announce(watcher, header);
      this.#options.onProgress(this);
      return;
    }
    if (header !== null) this.#header = header;
    if (response.events.length > 0) {
      const view = new EventView(this.#options.localize(response));
      this.#position = Math.max(this.#position, view.lastRevision);
      this.#lastEvent = this.#position;
      for (const watcher of [...this.watchers]) watcher.events(view);
    } else if (header !== null) {
      const isSure = response.watchId >= 0n;
      if (isSure) {
        this.#position = Math.max(this.#position, header.revision);
        this.isCurrent = true;
      }
      for (const watcher of [...this.watchers]) watcher.progress(header, isSure);
    }
    this.#options.onProgress(this);
  }

  #announce(watcher: SharedWatcher, header: Header): void {
    if (watcher.nextRevision === 0) watcher.nextRevision = this.#position + 1;
    // Report only the revision up to which events are known, so that the header is never ahead of
    // the watcher.
    const revision = this.startRevision === 0 ? this.#position : header.revision;
    watcher.created({ ...header, revision });
  }
}

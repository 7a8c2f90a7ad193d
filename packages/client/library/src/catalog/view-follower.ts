import { onAbortUntil } from "@kvorum/base/system";
import {
  type CatalogLayout,
  type CatalogView,
  type KeyUpdate,
  RELOAD_INTERVAL_MS,
} from "@kvorum/catalog";
import { allowManyListeners, pause } from "@kvorum/transport";
import { keyText } from "../keys.ts";
import { PROGRESS_INTERVAL_MS, RENEWAL_RETRY_MS } from "../limits.ts";
import type { Store } from "../store.ts";
import { isTransient } from "../transient-errors.ts";
import { type Change, needsReload, type RevisionChanges, type Watch } from "../watch.ts";
import { catalogPrefixes, type LoadableView, loadCatalog } from "./read-catalog.ts";

export interface FollowOptions {
  /**
   * The key prefixes to follow, which must not overlap. Default: the whole catalog.
   * Required if the view has no `layout`.
   */
  readonly prefixes?: readonly string[];
  /**
   * Loads the catalog with serializable reads, which need no quorum. Use this option only with a
   * client that has a single endpoint.
   */
  readonly serializable?: boolean;
  /**
   * Applies one revision at a time, and only once every watch has reached it. Outside a load, the
   * view is then exactly the state at `revision`. Each change costs a progress request.
   */
  readonly inOrder?: boolean;
  /** How often to check whether the view needs a reload. */
  readonly reloadIntervalMs?: number;
}

interface Feed {
  readonly watch: Watch<unknown>;
  /** The revision up to which the watch has reported every change. */
  revision: number;
  /** The highest revision for which progress has been requested since the last response. */
  requestedRevision: number;
}

/** Keeps a view, such as a `CatalogView`, up to date with one watch per prefix. During an outage the view keeps its state. */
export class ViewFollower<
  View extends LoadableView & { readonly layout?: CatalogLayout } = CatalogView,
> {
  readonly view: View;
  readonly #store: Store<unknown>;
  readonly #options: FollowOptions;
  readonly #waiters = new Set<{ readonly revision: number; resolve(): void }>();
  #feeds: readonly Feed[] = [];
  #pending: RevisionChanges<unknown>[] = [];
  #isFlushScheduled = false;
  #isRequestingProgress = false;
  #revision = 0;

  constructor(store: Store<unknown>, view: View, options: FollowOptions = {}) {
    this.#store = store;
    this.view = view;
    this.#options = options;
  }

  /**
   * The view includes every change up to this revision. Unrelated writes do not advance it. It is 0
   * during a load.
   */
  get revision(): number {
    return this.#revision;
  }

  /**
   * Keeps the view up to date until `signal` is aborted. Rejects on a permanent error, after which
   * `run` can be called again.
   */
  async run(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      try {
        await this.#loadAndWatch(signal);
      } catch (error) {
        if (signal.aborted) return;
        if (needsReload(error)) continue;
        const isCompactedRead = (error as { code?: unknown }).code === "Compacted";
        if (!isTransient(error) && !isCompactedRead) throw error;
        await pause(RENEWAL_RETRY_MS, signal, this.#store.ports.timers);
      }
    }
  }

  /** Resolves with true once the view includes `revision`, or with false if `signal` is aborted first. */
  reaches(revision: number, signal: AbortSignal): Promise<boolean> {
    if (this.#revision >= revision) return Promise.resolve(true);
    if (signal.aborted) return Promise.resolve(false);
    return new Promise((resolve) => {
      const waiter = {
        revision,
        resolve: (): void => {
          this.#waiters.delete(waiter);
          signal.removeEventListener("abort", waiter.resolve);
          resolve(this.#revision >= revision);
        },
      };
      this.#waiters.add(waiter);
      allowManyListeners(signal);
      signal.addEventListener("abort", waiter.resolve);
      this.#requestProgress(revision);
    });
  }

  /**
   * Requests a progress notification on each watch that has not reached `revision`, because a write
   * outside the watched prefix produces no event.
   */
  #requestProgress(revision: number): void {
    for (const feed of this.#feeds) {
      if (Math.max(feed.revision, feed.requestedRevision) >= revision) continue;
      feed.requestedRevision = revision;
      feed.watch.requestProgress();
    }
    this.#repeatProgressRequests();
  }

  #repeatProgressRequests(): void {
    if (this.#isRequestingProgress) return;
    this.#isRequestingProgress = true;
    // The server ignores the request while a watch is catching up.
    this.#store.ports.timers.after(PROGRESS_INTERVAL_MS, () => {
      this.#isRequestingProgress = false;
      const isNeeded = this.#waiters.size + this.#pending.length > 0;
      if (!isNeeded || this.#store.closing.aborted) return;
      for (const { watch } of this.#feeds) watch.requestProgress();
      this.#repeatProgressRequests();
    });
  }

  async #loadAndWatch(outer: AbortSignal): Promise<void> {
    const { prefixes = catalogPrefixes(this.view.layout!), serializable = false } = this.#options;
    this.#revision = 0;
    const loaded = await loadCatalog(this.#store, this.view, prefixes, {
      signal: outer,
      serializable,
    });
    this.#advance(loaded);
    if (outer.aborted) return;
    const stop = new AbortController();
    onAbortUntil(outer, stop.signal, () => stop.abort());
    this.#feeds = prefixes.map((prefix) => ({
      watch: this.#store.follow({ prefix }, loaded, { signal: stop.signal }),
      revision: loaded,
      requestedRevision: 0,
    }));
    try {
      await Promise.race([
        Promise.all(this.#feeds.map((feed) => this.#read(feed, stop.signal))),
        this.#untilReloadIsDue(stop.signal),
      ]);
    } finally {
      stop.abort();
      this.#feeds = [];
      this.#pending = [];
    }
  }

  /** Also resolves when `signal` is aborted. */
  async #untilReloadIsDue(signal: AbortSignal): Promise<void> {
    const { reloadIntervalMs = RELOAD_INTERVAL_MS } = this.#options;
    do await pause(reloadIntervalMs, signal, this.#store.ports.timers);
    while (!signal.aborted && !this.view.needsReload);
  }

  async #read(feed: Feed, signal: AbortSignal): Promise<void> {
    for await (const { revision, changes } of feed.watch.revisions()) {
      if (signal.aborted) return;
      feed.revision = Math.max(feed.revision, revision);
      // The server may have ignored the request, or responded with an older revision.
      feed.requestedRevision = 0;
      if (changes.length > 0) this.#pending.push({ revision, changes });
      if (this.#isFlushScheduled) continue;
      this.#isFlushScheduled = true;
      // Defer the flush, so that a transaction that spans prefixes is applied as a whole. Its
      // events reach all watches in the same event-loop iteration.
      this.#store.ports.timers.soon(() => this.#flush());
    }
  }

  #flush(): void {
    this.#isFlushScheduled = false;
    if (this.#feeds.length === 0) return;
    const reached = Math.min(...this.#feeds.map(({ revision }) => revision));
    const pending = this.#pending.sort((a, b) => a.revision - b.revision);
    const newest = pending.at(-1)?.revision ?? 0;
    this.#pending = [];
    const { inOrder = false } = this.#options;
    const batches = new Map<number, KeyUpdate[][]>();
    for (const { revision, changes } of pending) {
      if (inOrder && revision > reached) this.#pending.push({ revision, changes });
      else {
        const at = inOrder ? revision : newest;
        if (!batches.has(at)) batches.set(at, []);
        batches.get(at)!.push(changes.flatMap(toUpdate));
      }
    }
    for (const [revision, updates] of batches) this.view.apply(updates.flat(), revision);
    this.#advance(reached);
    if (this.#pending.length > 0) this.#requestProgress(newest);
  }

  #advance(revision: number): void {
    this.#revision = revision;
    for (const waiter of this.#waiters) if (waiter.revision <= revision) waiter.resolve();
  }
}

function toUpdate(change: Change<unknown>): KeyUpdate[] {
  const entry = change.type === "put" ? change.entry : null;
  const key = keyText(change.type === "put" ? change.entry.keyBytes : change.keyBytes);
  return key === null ? [] : [{ key, entry }];
}

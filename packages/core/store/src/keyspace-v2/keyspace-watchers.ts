/**
 * v2 watchers, indexed by path. A watcher receives events for its path, for all descendants if it
 * is recursive, and for the removal of an ancestor directory. Hidden nodes are not visible to
 * watchers on their ancestors.
 */

import type { KeyspaceEvent } from "./keyspace-event.ts";
import { type ByteText, isBelow, type TreeNode, treeOf } from "./tree-node.ts";

export interface KeyspaceWatch {
  readonly path: ByteText;
  readonly isRecursive: boolean;
  /** Whether the watch continues after the first event. */
  readonly isStream: boolean;
  /** Called in event order, and never for an event before the requested index. */
  deliver(event: KeyspaceEvent): void;
  /** Called when the watch is closed because it may have missed events. */
  end(): void;
}

interface Watcher {
  readonly watch: KeyspaceWatch;
  readonly sinceIndex: number;
  /**
   * The last event delivered to this watcher. It prevents duplicate deliveries, because the removal
   * of a tree can match a watcher through several paths.
   */
  lastEvent: KeyspaceEvent | null;
}

export class KeyspaceWatchers {
  readonly #byPath = new Map<ByteText, Set<Watcher>>();
  #count = 0;

  get count(): number {
    return this.#count;
  }

  /**
   * Registers a watch and returns a function that cancels it. A non-streaming watch is removed
   * after its first event.
   */
  add(watch: KeyspaceWatch, sinceIndex: number): () => void {
    const watcher: Watcher = { watch, sinceIndex, lastEvent: null };
    let watchers = this.#byPath.get(watch.path);
    if (watchers === undefined) {
      watchers = new Set();
      this.#byPath.set(watch.path, watchers);
    }
    watchers.add(watcher);
    this.#count++;
    return () => this.#remove(watcher);
  }

  /** @param removed - the root of the subtree that the event removed, if any. */
  notify(event: KeyspaceEvent, removed: TreeNode | null): void {
    if (this.#count === 0 || event.isRefresh) return;
    const { path } = event.node;
    if (removed !== null) {
      for (const below of this.#watchedBelow(removed)) {
        this.#notifyAt(below, event, { isRemoved: true });
      }
    }
    for (let end = path.indexOf("/", 1); end !== -1; end = path.indexOf("/", end + 1)) {
      this.#notifyAt(path.slice(0, end), event, { isRemoved: false });
    }
    this.#notifyAt(path, event, { isRemoved: false });
  }

  /**
   * Closes all watches. Called if the watchers have missed changes that can no longer be delivered.
   */
  endAll(): void {
    const watchers = [...this.#byPath.values()].flatMap((some) => [...some]);
    this.#byPath.clear();
    this.#count = 0;
    for (const { watch } of watchers) watch.end();
  }

  /** Delivers the events received with a snapshot. `events` must be in ascending order. */
  catchUp(events: readonly KeyspaceEvent[]): void {
    const waiting = [...this.#byPath.values()].flatMap((watchers) => [...watchers]);
    for (const watcher of waiting) {
      const { watch, sinceIndex } = watcher;
      for (const event of events) {
        if (this.#byPath.get(watch.path)?.has(watcher) !== true) break;
        if (event.node.modifiedIndex < sinceIndex || !isMeantFor(watch, event)) continue;
        if (!watch.isStream) this.#remove(watcher);
        watch.deliver(event);
      }
    }
  }

  /**
   * Returns the watched paths below `top`. Scans the subtree or the watched paths, whichever is
   * smaller.
   */
  #watchedBelow(top: TreeNode): readonly ByteText[] {
    if (top.children === null || top.children.size === 0) return [];
    const found: ByteText[] = [];
    let seen = 0;
    for (const { path } of treeOf(top)) {
      if (seen++ > this.#byPath.size) {
        return [...this.#byPath.keys()].filter((watched) => isReachable(watched, top));
      }
      if (path !== top.path && this.#byPath.has(path)) found.push(path);
    }
    return found;
  }

  #notifyAt(path: ByteText, event: KeyspaceEvent, { isRemoved }: { isRemoved: boolean }): void {
    const watchers = this.#byPath.get(path);
    if (watchers === undefined) return;
    const isOwn = path === event.node.path;
    if (!isOwn && !isRemoved && isHiddenFrom(path, event.node.path)) return;
    for (const watcher of [...watchers]) {
      const { watch } = watcher;
      const isMeant = isOwn || isRemoved || watch.isRecursive;
      const isNew = watcher.lastEvent !== event && event.node.modifiedIndex >= watcher.sinceIndex;
      if (!isMeant || !isNew) continue;
      watcher.lastEvent = event;
      if (!watch.isStream) this.#remove(watcher);
      watch.deliver(event);
    }
  }

  #remove(watcher: Watcher): void {
    const { path } = watcher.watch;
    const watchers = this.#byPath.get(path);
    if (watchers?.delete(watcher) !== true) return;
    this.#count--;
    if (watchers.size === 0) this.#byPath.delete(path);
  }
}

/** Whether a node with this path exists below `top`. */
function isReachable(path: ByteText, top: TreeNode): boolean {
  if (!isBelow(path, top.path)) return false;
  let node: TreeNode | undefined = top;
  for (const name of path.slice(top.path.length + 1).split("/")) node = node?.children?.get(name);
  return node !== undefined;
}

/** Whether a historical event matches a watch. */
export function isMeantFor(
  watch: Pick<KeyspaceWatch, "path" | "isRecursive">,
  event: KeyspaceEvent,
): boolean {
  if (event.isRefresh) return false;
  const { path } = event.node;
  if (path === watch.path) return true;
  if (watch.isRecursive && isBelow(path, watch.path)) return !isHiddenFrom(watch.path, path);
  const isRemoval = event.action === "delete" || event.action === "expire";
  return isRemoval && event.previous?.isDirectory === true && isBelow(watch.path, path);
}

/** Whether there is a hidden path segment between the watched path and the key. */
function isHiddenFrom(watched: ByteText, path: ByteText): boolean {
  return path.includes("/_", watched === "/" ? 0 : watched.length);
}

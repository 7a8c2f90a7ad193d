/**
 * The v2 store: a tree of keys and directories that only log entries can change. Every member
 * applies the entries in the same order, and therefore has the same tree and indexes. This module
 * never reads a clock. docs/spec/v2-api.md 1 to 7.
 *
 * Each change consumes the next index and records an event. This includes refreshes, and also
 * membership changes, because etcd keeps the membership in the same tree under `/0`. User keys are
 * under `/1` and v2 API accounts are under `/2`. A failed request changes nothing.
 */

import { EventHistory } from "./event-history.ts";
import { ExpiryQueue } from "./expiry-queue.ts";
import { createKeyspaceCounters, type KeyspaceCounters } from "./keyspace-counters.ts";
import { KeyspaceError, type KeyspaceErrorKind } from "./keyspace-error.ts";
import {
  type KeyspaceEvent,
  type ListingOptions,
  listingOf,
  type NodeView,
  viewOf,
} from "./keyspace-event.ts";
import type { KeyspaceRecords } from "./keyspace-records.ts";
import { isMeantFor, type KeyspaceWatch, KeyspaceWatchers } from "./keyspace-watchers.ts";
import {
  DIRECTORY_OVERHEAD_BYTES,
  EXPIRIES_AT_ONCE,
  EXPIRIES_PER_ENTRY,
  KEY_OVERHEAD_BYTES,
} from "./limits.ts";
import { isLongListing, type LongListingOptions, renderListing } from "./long-listing.ts";
import { isRemoved, RemovedTrees } from "./removed-trees.ts";
import { type ByteText, childPath, cleanPath, TreeNode, treeOf } from "./tree-node.ts";
import { TreeSnapshot } from "./tree-snapshot.ts";

/** Root paths of user keys and of v2 API accounts. */
export const USER_ROOT = "/1";
export const ACCOUNTS_ROOT = "/2";

/**
 * The start of the year 2000 in Unix nanoseconds. Earlier expirations come from unset clocks and
 * are treated as having no TTL.
 */
const EARLIEST_EXPIRATION = 946_684_800_000_000_000n;
const IN_ORDER_DIGITS = 20;

export interface WriteOptions {
  readonly value: ByteText;
  /** Unix time in nanoseconds, or null for no expiration. */
  readonly expiration: bigint | null;
  /**
   * Whether the write only refreshes the TTL. A refresh keeps the value and does not notify
   * watchers.
   */
  readonly isRefresh: boolean;
}

/** A compare condition. If both fields are set, both must match. */
export interface Condition {
  /** The expected value. Empty matches any value. */
  readonly previousValue: ByteText;
  /** The expected modified index. 0 matches any index. */
  readonly previousIndex: bigint;
}

export class Keyspace {
  readonly counters: KeyspaceCounters = createKeyspaceCounters();
  readonly #watchers = new KeyspaceWatchers();
  readonly #history = new EventHistory();
  readonly #expiring = new ExpiryQueue();
  /** Snapshots held by long listings in progress. */
  readonly #snapshots = new Set<TreeSnapshot>();
  readonly #removed = new RemovedTrees();
  #records: KeyspaceRecords;
  #root: TreeNode;
  #index: number;
  #isSettled: boolean;
  #sizeBytes = 0;
  /**
   * The index of the oldest event in the backend, or 0 if there is none. That event can be older
   * than the oldest event in the in-memory history.
   */
  #firstStoredEvent = 0;
  readonly #onLoading: ((sizeBytes: number) => void) | undefined;

  /**
   * Restores the tree from `records`. No other code may write to `records`.
   * @param onLoading - called after each node is restored, with the total size so far.
   */
  constructor(records: KeyspaceRecords, onLoading?: (sizeBytes: number) => void) {
    this.#onLoading = onLoading;
    this.#records = records;
    this.#root = emptyRoot();
    const { index, isSettled } = records.state();
    this.#index = index;
    this.#isSettled = isSettled;
    this.#restore();
  }

  /**
   * Reloads the store from new records, for example after a snapshot. If the history contains all
   * changes that this member missed, those changes are delivered to the watchers. Otherwise the
   * watches are closed and clients must watch again.
   */
  reload(records: KeyspaceRecords): void {
    const seenIndex = this.#index;
    this.#records = records;
    this.#root = emptyRoot();
    this.#expiring.clear();
    this.#removed.clear();
    const { index, isSettled } = records.state();
    this.#index = index;
    this.#isSettled = isSettled;
    this.#restore();
    const { firstIndex } = this.#history;
    const hasGap = this.#index > seenIndex && (firstIndex === 0 || firstIndex > seenIndex + 1);
    if (hasGap) this.#watchers.endAll();
    else this.#watchers.catchUp(this.#history.from(seenIndex + 1));
  }

  /** Index of the last change. */
  get index(): number {
    return this.#index;
  }

  /** Approximate heap bytes of all keys, directories and accounts. 0 if there are none. */
  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  /**
   * Returns how much `sizeBytes` would change if the key were set, including missing directories.
   */
  growthOf(path: ByteText, value: ByteText): number {
    let node: TreeNode | undefined = this.#root;
    let growthBytes = 0;
    let pathLength = 0;
    for (const name of path.split("/")) {
      if (name === "") continue;
      pathLength += 1 + name.length;
      node = node?.children?.get(name);
      if (node === undefined) growthBytes += DIRECTORY_OVERHEAD_BYTES + pathLength;
    }
    if (node !== undefined) return value.length - node.value.length;
    return growthBytes - DIRECTORY_OVERHEAD_BYTES + KEY_OVERHEAD_BYTES + value.length;
  }

  get watchersCount(): number {
    return this.#watchers.count;
  }

  /** The earliest expiration in Unix nanoseconds, or null if no node has a TTL. */
  get nextExpiration(): bigint | null {
    return this.#expiring.first?.expiration ?? null;
  }

  /**
   * Returns the cutoff times for the next log entries that expire nodes. Each entry expires only a
   * few nodes, so that other work can run between entries. The result is empty if no node has
   * expired at `now`. The last cutoff is `now` if the entries cover all expired nodes.
   */
  nextExpiries(now: bigint): readonly bigint[] {
    const times: bigint[] = [];
    let count = 0;
    for (const end of this.#expiring.ends()) {
      if (end > now) break;
      if (count === EXPIRIES_AT_ONCE) return times;
      if (count++ % EXPIRIES_PER_ENTRY === 0) times.push(end);
      else times[times.length - 1] = end;
    }
    if (times.length > 0) times[times.length - 1] = now;
    return times;
  }

  /** Whether the backend still holds records of removed trees. */
  get hasLeftovers(): boolean {
    return !this.#removed.isEmpty;
  }

  /**
   * Deletes up to `nodesCount` records of removed trees. The deletion is not replicated, so the
   * leftover records may differ between members.
   */
  deleteLeftovers(nodesCount: number): void {
    this.#removed.take(
      nodesCount,
      (node) => {
        this.#expiring.remove(node);
        this.#sizeBytes -= node.sizeBytes;
        // A new node may have replaced this one and its record.
        if (this.#lookUp(node.path) === null) this.#records.deleteNode(node.path);
      },
      (index) => this.#records.deleteRemoval(index),
    );
  }

  /** Number of user keys and directories at all levels. */
  get usersNodesCount(): number {
    let count = -1;
    for (const _node of treeOf(this.#root.children!.get(USER_ROOT.slice(1))!)) count++;
    return count;
  }

  // Reads ------------------------------------------------------------------------------------

  /** @throws KeyspaceError keyNotFound, notADirectory. */
  get(path: ByteText, options: ListingOptions): KeyspaceEvent {
    const node = this.#counted(options.isRecursive ? "recursiveGets" : "gets", () =>
      this.#find(cleanPath(path)),
    );
    return { action: "get", node: listingOf(node, options), previous: null, isRefresh: false };
  }

  /**
   * Renders the result of `get` incrementally, as chunks of JSON. Returns null if the listing is
   * short enough to render without yielding. The listing shows the store as it was when the
   * generator first ran, so the caller must start the generator immediately.
   */
  longListing(path: ByteText, options: LongListingOptions): Generator<void, void> | null {
    const node = this.#lookUp(cleanPath(path));
    return node !== null && isLongListing(node, options) ? this.#render(node, options) : null;
  }

  *#render(node: TreeNode, options: LongListingOptions): Generator<void, void> {
    this.counters[options.isRecursive ? "recursiveGets" : "gets"].succeeded++;
    const snapshot = new TreeSnapshot();
    this.#snapshots.add(snapshot);
    try {
      yield* renderListing(node, snapshot, options);
    } finally {
      this.#snapshots.delete(snapshot);
    }
  }

  /** Returns the value of a key, or null if the path is missing or is a directory. */
  valueOf(path: ByteText): ByteText | null {
    const node = this.#lookUp(cleanPath(path));
    return node === null || node.isDirectory ? null : node.value;
  }

  /**
   * Returns the live node of a user key or directory. The caller must not modify the node. The
   * lookup is not counted in the operation statistics.
   */
  userNode(key: ByteText): Readonly<TreeNode> | null {
    return this.#lookUp(cleanPath(USER_ROOT + cleanPath(key)));
  }

  /** Returns the sorted names in a directory, or an empty list if there is no such directory. */
  namesIn(path: ByteText): readonly ByteText[] {
    return [...(this.#lookUp(cleanPath(path))?.children?.keys() ?? [])].sort();
  }

  /**
   * Delivers past events starting at `sinceIndex` (0 for none), then future events. Returns a
   * function that cancels the watch.
   * @throws KeyspaceError indexCleared.
   */
  watch(watch: KeyspaceWatch, sinceIndex: number): () => void {
    this.counters.watches++;
    const from = sinceIndex === 0 ? this.#index + 1 : sinceIndex;
    const { firstIndex } = this.#history;
    if (from < firstIndex) {
      const reason = `the requested history has been cleared [${firstIndex}/${from}]`;
      throw new KeyspaceError("indexCleared", reason, this.#index);
    }
    for (const event of this.#history.from(from)) {
      if (event.node.modifiedIndex < from || !isMeantFor(watch, event)) continue;
      watch.deliver(event);
      if (!watch.isStream) return () => {};
    }
    return this.#watchers.add(watch, Math.max(from, this.#index + 1));
  }

  // Changes ----------------------------------------------------------------------------------

  /** Creates a key or directory, replacing any existing key. */
  set(path: ByteText, options: WriteOptions & { readonly isDirectory: boolean }): KeyspaceEvent {
    return this.#counted("sets", () => {
      const clean = cleanPath(path);
      const { value } = options.isRefresh ? this.#find(clean) : options;
      return this.#make("set", clean, { ...options, value });
    });
  }

  /**
   * Creates a node that must not exist yet. With `isInOrder`, creates a child of `path` and uses
   * the child's index as its name.
   */
  create(
    path: ByteText,
    options: WriteOptions & { readonly isDirectory: boolean; readonly isInOrder: boolean },
  ): KeyspaceEvent {
    return this.#counted("creates", () => {
      const name = options.isInOrder ? String(this.#index + 1).padStart(IN_ORDER_DIGITS, "0") : "";
      return this.#make("create", cleanPath(`${path}/${name}`), { ...options, isRefresh: false });
    });
  }

  /** Updates the value and TTL of a key, or only the TTL of a directory. */
  update(path: ByteText, options: WriteOptions): KeyspaceEvent {
    return this.#counted("updates", () => {
      const clean = this.#writable(path);
      const node = this.#find(clean);
      if (node.isDirectory && options.value !== "") this.#fail("notAFile", clean);
      return this.#change("update", node, options);
    });
  }

  compareAndSwap(path: ByteText, condition: Condition, options: WriteOptions): KeyspaceEvent {
    return this.#counted("compareAndSwaps", () => {
      const clean = this.#writable(path);
      const node = this.#find(clean);
      if (node.isDirectory) this.#fail("notAFile", clean);
      this.#compare(node, condition);
      return this.#change("compareAndSwap", node, options);
    });
  }

  delete(
    path: ByteText,
    options: { readonly isDirectory: boolean; readonly isRecursive: boolean },
  ): KeyspaceEvent {
    return this.#counted("deletes", () => {
      const clean = this.#writable(path);
      const node = this.#find(clean);
      if (node.children !== null) {
        if (!options.isDirectory && !options.isRecursive) this.#fail("notAFile", clean);
        if (node.children.size > 0 && !options.isRecursive) this.#fail("directoryNotEmpty", clean);
      }
      return this.#remove("delete", node);
    });
  }

  compareAndDelete(path: ByteText, condition: Condition): KeyspaceEvent {
    return this.#counted("compareAndDeletes", () => {
      const clean = cleanPath(path);
      const node = this.#find(clean);
      if (node.isDirectory) this.#fail("notAFile", clean);
      this.#compare(node, condition);
      return this.#remove("compareAndDelete", node);
    });
  }

  /** Removes all nodes that expire at or before `until` (Unix nanoseconds), earliest first. */
  expire(until: bigint): void {
    for (;;) {
      const { first } = this.#expiring;
      if (first === null || first.expiration! > until) return;
      if (isRemoved(first)) {
        this.#expiring.remove(first);
        continue;
      }
      this.counters.expirations++;
      this.#remove("expire", first);
    }
  }

  /** Consumes an index and records an event for a membership change, which is stored elsewhere. */
  noteInternalChange(action: "set" | "create" | "update" | "delete", path: ByteText): void {
    const index = this.#index + 1;
    const node: NodeView = {
      path,
      isDirectory: false,
      expiration: null,
      nodes: null,
      value: action === "delete" ? null : "",
      createdIndex: index,
      modifiedIndex: index,
    };
    this.#publish({ action, node, previous: null, isRefresh: false });
  }

  /**
   * Synchronizes the v2 index across members by setting it to `entryIndex`. Called before the first
   * user request is executed. A backend that was created without a v2 store does not record how
   * many v2 indexes have been used. The log entry's index is higher than any used v2 index, and is
   * the same on all members.
   */
  settle(entryIndex: number): void {
    if (this.#isSettled) return;
    this.#isSettled = true;
    this.#index = entryIndex;
    this.#history.clear();
    this.#firstStoredEvent = 0;
    this.#records.clearEvents();
    this.#records.putState({ index: this.#index, isSettled: true });
  }

  // Write helpers ----------------------------------------------------------------------------

  #make(
    action: "set" | "create",
    path: ByteText,
    options: WriteOptions & { readonly isDirectory: boolean },
  ): KeyspaceEvent {
    this.#writable(path);
    const index = this.#index + 1;
    const split = path.lastIndexOf("/");
    const name = path.slice(split + 1);
    const parent = this.#directoryAt(path.slice(0, split), index);
    const existing = parent.children!.get(name) ?? null;
    if (existing !== null) {
      if (action === "create") this.#fail("keyExists", path);
      if (existing.isDirectory) this.#fail("notAFile", path);
      this.#detach(existing);
      this.#sizeBytes -= existing.sizeBytes;
    }
    const node = new TreeNode({
      path,
      parent,
      isDirectory: options.isDirectory,
      createdIndex: index,
      value: options.isDirectory ? "" : options.value,
    });
    this.#keep(parent);
    parent.children!.set(name, node);
    this.#sizeBytes += node.sizeBytes;
    const { expiration } = options;
    const hasEnd = expiration !== null && expiration >= EARLIEST_EXPIRATION;
    this.#expiring.setExpiration(node, hasEnd ? expiration : null);
    this.#records.putNode(node);
    const previous = existing === null ? null : viewOf(existing);
    return this.#publish({
      action,
      node: viewOf(node),
      previous,
      isRefresh: options.isRefresh,
    });
  }

  #change(
    action: "update" | "compareAndSwap",
    node: TreeNode,
    { value, expiration, isRefresh }: WriteOptions,
  ): KeyspaceEvent {
    const previous = viewOf(node);
    const index = this.#index + 1;
    this.#keep(node);
    if (!node.isDirectory) {
      if (!isRefresh) {
        this.#sizeBytes += value.length - node.value.length;
        node.value = value;
      }
      // A directory's index never changes. Only the event reports the new index.
      node.modifiedIndex = index;
    }
    this.#expiring.setExpiration(node, expiration);
    this.#records.putNode(node);
    const changed = { ...viewOf(node), modifiedIndex: index };
    return this.#publish({ action, node: changed, previous, isRefresh });
  }

  #remove(action: "delete" | "compareAndDelete" | "expire", node: TreeNode): KeyspaceEvent {
    const previous = viewOf(node);
    this.#detachTree(node);
    const gone: NodeView = {
      ...previous,
      value: null,
      expiration: null,
      modifiedIndex: this.#index + 1,
    };
    return this.#publish({ action, node: gone, previous, isRefresh: false }, node);
  }

  #publish(event: KeyspaceEvent, removed: TreeNode | null = null): KeyspaceEvent {
    this.#index = event.node.modifiedIndex;
    this.#history.add(event);
    this.#firstStoredEvent ||= this.#index;
    while (this.#firstStoredEvent < this.#history.firstIndex) {
      this.#records.deleteEvent(this.#firstStoredEvent++);
    }
    this.#records.putEvent(event);
    this.#records.putState({ index: this.#index, isSettled: this.#isSettled });
    this.#watchers.notify(event, removed);
    return event;
  }

  #compare(node: TreeNode, { previousValue, previousIndex }: Condition): void {
    const isIndexWrong = previousIndex !== 0n && previousIndex !== BigInt(node.modifiedIndex);
    const isValueWrong = previousValue !== "" && previousValue !== node.value;
    if (!isIndexWrong && !isValueWrong) return;
    const reasons: ByteText[] = [];
    if (isValueWrong) reasons.push(`[${previousValue} != ${node.value}]`);
    if (isIndexWrong) reasons.push(`[${previousIndex} != ${node.modifiedIndex}]`);
    this.#fail("compareFailed", reasons.join(" "));
  }

  // Tree operations --------------------------------------------------------------------------

  /**
   * @returns the normalized path.
   * @throws KeyspaceError rootReadOnly for the root paths.
   */
  #writable(path: ByteText): ByteText {
    const clean = cleanPath(path);
    if (READ_ONLY_PATHS.has(clean)) this.#fail("rootReadOnly", "/");
    return clean;
  }

  #find(path: ByteText): TreeNode {
    return this.#findOrNull(path) ?? this.#fail("keyNotFound", this.#missingPart(path));
  }

  /**
   * Returns null if the node does not exist.
   * @throws KeyspaceError notADirectory.
   */
  #findOrNull(path: ByteText): TreeNode | null {
    let node = this.#root;
    if (path === "/") return node;
    for (const name of path.slice(1).split("/")) {
      if (node.children === null) this.#fail("notADirectory", node.path);
      const child = node.children.get(name);
      if (child === undefined) return null;
      node = child;
    }
    return node;
  }

  /** Returns the shortest prefix of `path` that does not exist. */
  #missingPart(path: ByteText): ByteText {
    let end = path.indexOf("/", 1);
    while (end !== -1 && this.#lookUp(path.slice(0, end)) !== null)
      end = path.indexOf("/", end + 1);
    return end === -1 ? path : path.slice(0, end);
  }

  #lookUp(path: ByteText): TreeNode | null {
    let node: TreeNode | undefined = this.#root;
    for (let start = 0, end = 0; start < path.length && node !== undefined; start = end + 1) {
      end = path.indexOf("/", start);
      if (end < 0) end = path.length;
      if (end > start) node = node.children?.get(path.slice(start, end));
    }
    return node ?? null;
  }

  /** Returns the directory at `path`, creating missing directories. */
  #directoryAt(path: ByteText, index: number): TreeNode {
    let node = this.#root;
    for (const name of path.split("/")) {
      if (name === "") continue;
      let child = node.children!.get(name);
      if (child === undefined) {
        child = new TreeNode({
          path: childPath(node.path, name),
          parent: node,
          isDirectory: true,
          createdIndex: index,
        });
        this.#keep(node);
        node.children!.set(name, child);
        this.#sizeBytes += child.sizeBytes;
        this.#records.putNode(child);
      } else if (!child.isDirectory) this.#fail("notADirectory", child.path);
      node = child;
    }
    return node;
  }

  #detachTree(node: TreeNode): void {
    this.#detach(node);
    if (RemovedTrees.isLarge(node)) {
      this.#records.deleteNode(node.path);
      this.#removed.add(node, this.#index + 1, this.#records);
      return;
    }
    for (const removed of treeOf(node)) {
      this.#expiring.remove(removed);
      this.#sizeBytes -= removed.sizeBytes;
      this.#records.deleteNode(removed.path);
    }
  }

  #detach(node: TreeNode): void {
    this.#expiring.remove(node);
    this.#keep(node.parent!);
    node.parent!.children!.delete(node.name);
  }

  /** Saves the node in open snapshots. Call before changing the node or its list of children. */
  #keep(node: TreeNode): void {
    if (this.#snapshots.size > 0) TreeSnapshot.keepIn(this.#snapshots, node);
  }

  #restore(): void {
    this.#sizeBytes = 0;
    this.#firstStoredEvent = 0;
    this.#history.clear();
    this.#records.finishRemovals();
    this.#records.scanNodes((path, record) => {
      const split = path.lastIndexOf("/");
      const parent = this.#lookUp(path.slice(0, split))!;
      const node = new TreeNode({ ...record, path, parent });
      parent.children!.set(path.slice(split + 1), node);
      this.#expiring.setExpiration(node, record.expiration);
      this.#sizeBytes += node.sizeBytes;
      this.#onLoading?.(this.#sizeBytes);
    });
    this.#records.scanEvents((event) => {
      this.#firstStoredEvent ||= event.node.modifiedIndex;
      this.#history.add(event);
    });
  }

  #fail(kind: KeyspaceErrorKind, reason: ByteText): never {
    throw new KeyspaceError(kind, reason, this.#index);
  }

  #counted<T>(name: CountedOperation, operation: () => T): T {
    const counter = this.counters[name];
    try {
      const result = operation();
      counter.succeeded++;
      return result;
    } catch (error) {
      counter.failed++;
      throw error;
    }
  }
}

type CountedOperation = Exclude<keyof KeyspaceCounters, "expirations" | "watches">;

const READ_ONLY_PATHS: ReadonlySet<ByteText> = new Set(["/", "/0", USER_ROOT]);

function emptyRoot(): TreeNode {
  const root = new TreeNode({ path: "/", parent: null, isDirectory: true, createdIndex: 0 });
  for (const path of ["/0", USER_ROOT]) {
    const directory = new TreeNode({ path, parent: root, isDirectory: true, createdIndex: 0 });
    root.children!.set(path.slice(1), directory);
  }
  return root;
}

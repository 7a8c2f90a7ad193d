/**
 * Persists the v2 store in backend bucket `kvorum`. Each change is written together with its log
 * entry, so after a restart, or in a copy of the store, the v2 store matches that entry exactly.
 *
 *   v2/state          keyspacepb.State
 *   v2/event/<index>  keyspacepb.Event (8-byte index); the history available to watchers
 *   v2/gone/<index>   path of a large tree removed at this index whose nodes are still stored
 *   v2/node<path>     keyspacepb.Node
 */

import { bytesToLatin1, latin1ToBytes, latin1ToPooledBytes, utf8ToBytes } from "@kvorum/base";
import { keyspacepb } from "@kvorum/proto";
import type { Backend } from "../backend-port.ts";
import { decodeUint64, encodeUint64 } from "../mvcc/revision-key.ts";
import type { KeyspaceAction, KeyspaceEvent, NodeView } from "./keyspace-event.ts";
import type { ByteText } from "./tree-node.ts";

export interface KeyspaceState {
  readonly index: number;
  /** Whether the index is the same on all members. */
  readonly isSettled: boolean;
}

/** A node as it is stored. */
export interface NodeRecord {
  readonly isDirectory: boolean;
  readonly value: ByteText;
  readonly expiration: bigint | null;
  readonly createdIndex: number;
  readonly modifiedIndex: number;
}

export type RecordStore = Pick<Backend, "get" | "put" | "delete" | "scan">;

const STATE_KEY = utf8ToBytes("v2/state");
const EVENT_PREFIX = "v2/event/";
const EVENT_PREFIX_BYTES = utf8ToBytes(EVENT_PREFIX);
const REMOVAL_PREFIX = "v2/gone/";
const NODE_PREFIX = "v2/node";
/**
 * The characters that follow the last character of each prefix in byte order. They form the
 * exclusive end of a prefix range.
 */
const AFTER_SLASH = "0";
const AFTER_PREFIX = "f";

export class KeyspaceRecords {
  readonly #store: RecordStore;
  readonly #isNew: boolean;

  /** @param isNew - whether the store has not applied any entries yet. */
  constructor(store: RecordStore, { isNew }: { readonly isNew: boolean }) {
    this.#store = store;
    this.#isNew = isNew;
  }

  state(): KeyspaceState {
    const bytes = this.#store.get("kvorum", STATE_KEY);
    if (bytes === undefined) return { index: 0, isSettled: this.#isNew };
    return keyspacepb.decodeState(bytes);
  }

  putState(state: KeyspaceState): void {
    this.#store.put("kvorum", STATE_KEY, keyspacepb.encodeState(state));
  }

  putNode(node: NodeRecord & { readonly path: ByteText }): void {
    this.#store.put("kvorum", nodeKey(node.path), keyspacepb.encodeNode(encodedNode(node)));
  }

  deleteNode(path: ByteText): void {
    this.#store.delete("kvorum", nodeKey(path));
  }

  putEvent(event: KeyspaceEvent): void {
    const { action, node, previous, isRefresh } = event;
    const bytes = keyspacepb.encodeEvent({
      action,
      isRefresh,
      path: latin1ToPooledBytes(node.path),
      node: encodedNode(node),
      previous: previous === null ? null : encodedNode(previous),
    });
    this.#store.put("kvorum", eventKey(node.modifiedIndex), bytes);
  }

  deleteEvent(index: number): void {
    this.#store.delete("kvorum", eventKey(index));
  }

  /**
   * Marks a tree as removed. Stored nodes under `path` created at or before `index` are then
   * ignored.
   */
  putRemoval(index: number, path: ByteText): void {
    this.#store.put("kvorum", removalKey(index), latin1ToBytes(path));
  }

  /** Deletes a removal marker after its nodes have been deleted. */
  deleteRemoval(index: number): void {
    this.#store.delete("kvorum", removalKey(index));
  }

  clearEvents(): void {
    this.#clear(EVENT_PREFIX, EVENT_PREFIX.slice(0, -1) + AFTER_SLASH);
  }

  clearNodes(): void {
    this.#clear(NODE_PREFIX, NODE_PREFIX.slice(0, -1) + AFTER_PREFIX);
    this.#clear(REMOVAL_PREFIX, REMOVAL_PREFIX.slice(0, -1) + AFTER_SLASH);
  }

  /** Deletes the remaining nodes of removed trees. */
  finishRemovals(): void {
    if (this.#removals().size === 0) return;
    const paths: ByteText[] = [];
    this.#scanStored((path, _node, isRemoved) => {
      if (isRemoved) paths.push(path);
    });
    for (const path of paths) this.deleteNode(path);
    this.#clear(REMOVAL_PREFIX, REMOVAL_PREFIX.slice(0, -1) + AFTER_SLASH);
  }

  /** Visits the stored nodes, each directory before its contents. */
  scanNodes(visit: (path: ByteText, record: NodeRecord) => void): void {
    this.#scanStored((path, node, isRemoved) => {
      if (isRemoved) return;
      visit(path, {
        isDirectory: node.isDirectory,
        value: bytesToLatin1(node.value),
        expiration: node.expiration === 0n ? null : node.expiration,
        createdIndex: node.createdIndex,
        modifiedIndex: node.modifiedIndex,
      });
    });
  }

  #scanStored(visit: (path: ByteText, node: keyspacepb.Node, isRemoved: boolean) => void): void {
    const removals = this.#removals();
    const range = rangeOf(NODE_PREFIX, NODE_PREFIX.slice(0, -1) + AFTER_PREFIX);
    this.#store.scan("kvorum", range, (key, value) => {
      const node = keyspacepb.decodeNode(value);
      const path = bytesToLatin1(key, NODE_PREFIX.length);
      visit(path, node, removals.size > 0 && isOfRemoved(path, node.createdIndex, removals));
      return true;
    });
  }

  /** Returns the index of the latest removal of each path. */
  #removals(): ReadonlyMap<ByteText, number> {
    const removals = new Map<ByteText, number>();
    const range = rangeOf(REMOVAL_PREFIX, REMOVAL_PREFIX.slice(0, -1) + AFTER_SLASH);
    this.#store.scan("kvorum", range, (key, value) => {
      removals.set(bytesToLatin1(value), decodeUint64(key.subarray(REMOVAL_PREFIX.length)));
      return true;
    });
    return removals;
  }

  /** Visits the stored events in ascending order. */
  scanEvents(visit: (event: KeyspaceEvent) => void): void {
    const range = rangeOf(EVENT_PREFIX, EVENT_PREFIX.slice(0, -1) + AFTER_SLASH);
    this.#store.scan("kvorum", range, (_key, value) => {
      visit(decodedEvent(keyspacepb.decodeEvent(value)));
      return true;
    });
  }

  #clear(start: string, end: string): void {
    const keys: Uint8Array[] = [];
    this.#store.scan("kvorum", rangeOf(start, end), (key) => {
      keys.push(key.slice());
      return true;
    });
    for (const key of keys) this.#store.delete("kvorum", key);
  }
}

function rangeOf(start: string, end: string): { start: Uint8Array; end: Uint8Array } {
  return { start: utf8ToBytes(start), end: utf8ToBytes(end) };
}

function nodeKey(path: ByteText): Uint8Array {
  return latin1ToBytes(NODE_PREFIX + path);
}

function removalKey(index: number): Uint8Array {
  return latin1ToBytes(REMOVAL_PREFIX + bytesToLatin1(encodeUint64(index)));
}

/**
 * Whether a node belongs to a removed tree. Note that a directory created by a failed request has
 * the same index as the next change.
 */
function isOfRemoved(
  path: ByteText,
  createdIndex: number,
  removals: ReadonlyMap<ByteText, number>,
): boolean {
  for (let end = path.length; end > 0; end = path.lastIndexOf("/", end - 1)) {
    if (createdIndex <= (removals.get(path.slice(0, end)) ?? -1)) return true;
  }
  return false;
}

function eventKey(index: number): Uint8Array {
  const key = new Uint8Array(EVENT_PREFIX_BYTES.length + 8);
  key.set(EVENT_PREFIX_BYTES);
  key.set(encodeUint64(index), EVENT_PREFIX_BYTES.length);
  return key;
}

function encodedNode(node: NodeRecord | NodeView) {
  return {
    createdIndex: node.createdIndex,
    modifiedIndex: node.modifiedIndex,
    expiration: node.expiration ?? 0n,
    isDirectory: node.isDirectory,
    value: latin1ToPooledBytes(node.value ?? ""),
  };
}

function decodedEvent({
  action,
  path,
  node,
  previous,
  isRefresh,
}: keyspacepb.Event): KeyspaceEvent {
  const text = bytesToLatin1(path);
  const isRemoval = action === "delete" || action === "compareAndDelete" || action === "expire";
  const after = viewOfRecord(text, node ?? keyspacepb.createNode());
  return {
    action: action as KeyspaceAction,
    node: isRemoval ? { ...after, value: null } : after,
    previous: previous === null ? null : viewOfRecord(text, previous),
    isRefresh,
  };
}

function viewOfRecord(path: ByteText, node: keyspacepb.Node): NodeView {
  return {
    path,
    value: node.isDirectory ? null : bytesToLatin1(node.value),
    isDirectory: node.isDirectory,
    expiration: node.expiration === 0n ? null : node.expiration,
    nodes: null,
    createdIndex: node.createdIndex,
    modifiedIndex: node.modifiedIndex,
  };
}

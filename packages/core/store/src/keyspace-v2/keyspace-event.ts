/** The result of a v2 store request, sent to both the caller and watchers. */

import type { ByteText, TreeNode } from "./tree-node.ts";

export type KeyspaceAction =
  "get" | "set" | "create" | "update" | "compareAndSwap" | "delete" | "compareAndDelete" | "expire";

/** A point-in-time copy of a node. */
export interface NodeView {
  readonly path: ByteText;
  /** Null for directories and removed keys. */
  readonly value: ByteText | null;
  readonly isDirectory: boolean;
  /** Unix time in nanoseconds, or null if the node never expires. */
  readonly expiration: bigint | null;
  /** The non-hidden children, or null if they were not requested. */
  readonly nodes: readonly NodeView[] | null;
  readonly createdIndex: number;
  readonly modifiedIndex: number;
}

export interface KeyspaceEvent {
  readonly action: KeyspaceAction;
  /** The affected node. Its `modifiedIndex` is the event's index. */
  readonly node: NodeView;
  /** The node before the change, or null if it did not exist. */
  readonly previous: NodeView | null;
  /** Whether the event only refreshed a TTL. Watchers are not notified of refreshes. */
  readonly isRefresh: boolean;
}

export interface ListingOptions {
  readonly isRecursive: boolean;
  /** Whether to sort each level in byte order instead of creation order. */
  readonly isSorted: boolean;
}

/** Returns a copy of the node without its children. */
export function viewOf(node: TreeNode): NodeView {
  return {
    path: node.path,
    value: node.isDirectory ? null : node.value,
    isDirectory: node.isDirectory,
    expiration: node.expiration,
    nodes: null,
    createdIndex: node.createdIndex,
    modifiedIndex: node.modifiedIndex,
  };
}

/** Returns the node with its children, or with all descendants if the listing is recursive. */
export function listingOf(node: TreeNode, options: ListingOptions): NodeView {
  const view = viewOf(node);
  if (node.children === null) return view;
  const nodes: NodeView[] = [];
  for (const child of node.children.values()) {
    if (child.isHidden) continue;
    nodes.push(options.isRecursive ? listingOf(child, options) : viewOf(child));
  }
  if (options.isSorted) nodes.sort((a, b) => (a.path < b.path ? -1 : 1));
  return { ...view, nodes };
}

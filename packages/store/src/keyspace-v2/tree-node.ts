/**
 * The nodes of the v2 keyspace, and paths in it. A node is a key with a value or a directory, never
 * both. Paths and values are byte texts, one char a byte: they need not be UTF-8, and their order
 * is the order of bytes.
 */

import { DIRECTORY_OVERHEAD_BYTES, KEY_OVERHEAD_BYTES } from "./limits.ts";

/** Text of chars below 0x100, each one byte. */
export type ByteText = string;

export class TreeNode {
  /** Absolute and clean, the root of the users' keys (`/1`) included. */
  readonly path: ByteText;
  /** Null for the root. */
  readonly parent: TreeNode | null;
  /** Null for a key. */
  readonly children: Map<ByteText, TreeNode> | null;
  readonly createdIndex: number;
  modifiedIndex: number;
  /** Empty for a directory. */
  value: ByteText;
  /** Unix time in nanoseconds; null: never. Changed by the expiry queue's owner alone. */
  expiration: bigint | null = null;
  /** Place in the expiry queue; -1: not in it. */
  queuePosition = -1;
  /** The top of a large tree that was taken out as a whole (removed-trees.ts). */
  isRemoved = false;

  constructor(options: {
    readonly path: ByteText;
    readonly parent: TreeNode | null;
    readonly isDirectory: boolean;
    readonly createdIndex: number;
    readonly modifiedIndex?: number;
    readonly value?: ByteText;
  }) {
    this.path = options.path;
    this.parent = options.parent;
    this.children = options.isDirectory ? new Map() : null;
    this.createdIndex = options.createdIndex;
    this.modifiedIndex = options.modifiedIndex ?? options.createdIndex;
    this.value = options.value ?? "";
  }

  get isDirectory(): boolean {
    return this.children !== null;
  }

  /** Approximate heap bytes of this node, excluding its children. */
  get sizeBytes(): number {
    const overheadBytes = this.isDirectory ? DIRECTORY_OVERHEAD_BYTES : KEY_OVERHEAD_BYTES;
    return overheadBytes + this.path.length + this.value.length;
  }

  /** The last part of the path. */
  get name(): ByteText {
    return this.path.slice(this.path.lastIndexOf("/") + 1);
  }

  /** Left out of listings, and of what watchers above it see. */
  get isHidden(): boolean {
    return this.path.charCodeAt(this.path.lastIndexOf("/") + 1) === UNDERSCORE;
  }
}

const UNDERSCORE = 0x5f;

/** The node and everything below it, a directory before what is in it. */
export function* treeOf(top: TreeNode): Generator<TreeNode, void> {
  yield top;
  const open = top.children === null ? [] : [top.children.values()];
  for (let level = open.at(-1); level !== undefined; level = open.at(-1)) {
    const next = level.next();
    if (next.done === true) {
      open.pop();
      continue;
    }
    yield next.value;
    if (next.value.children !== null) open.push(next.value.children.values());
  }
}

/** Absolute, without empty parts, `.` and `..`, and without a slash at the end. */
export function cleanPath(path: ByteText): ByteText {
  const parts: ByteText[] = [];
  for (const part of path.split("/")) {
    if (part === "..") parts.pop();
    else if (part !== "" && part !== ".") parts.push(part);
  }
  return `/${parts.join("/")}`;
}

/** The path of a child. */
export function childPath(parent: ByteText, name: ByteText): ByteText {
  return parent === "/" ? `/${name}` : `${parent}/${name}`;
}

/** Is `path` below `directory`, at any depth? */
export function isBelow(path: ByteText, directory: ByteText): boolean {
  if (directory === "/") return path.length > 1;
  return (
    path.length > directory.length && path.startsWith(directory) && path[directory.length] === "/"
  );
}

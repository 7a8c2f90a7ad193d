/**
 * Nodes and paths of the v2 store. A node is either a key with a value or a directory. Paths and
 * values are byte strings (one character per byte), so they need not be UTF-8 and they sort in byte
 * order.
 */

import { DIRECTORY_OVERHEAD_BYTES, KEY_OVERHEAD_BYTES } from "./limits.ts";

/** A byte string: each character is below 0x100 and represents one byte. */
export type ByteText = string;

export class TreeNode {
  /** The normalized absolute path, including the user root (`/1`). */
  readonly path: ByteText;
  /** Null for the root. */
  readonly parent: TreeNode | null;
  /** Null for a key. */
  readonly children: Map<ByteText, TreeNode> | null;
  readonly createdIndex: number;
  modifiedIndex: number;
  /** Empty for a directory. */
  value: ByteText;
  /**
   * Unix time in nanoseconds, or null for no expiration. Only the owner of the expiry queue changes
   * it.
   */
  expiration: bigint | null = null;
  /** Position in the expiry queue, or -1 if not queued. */
  position = -1;
  /** Whether this is the root of a large removed tree (removed-trees.ts). */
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

  /** The last path segment. */
  get name(): ByteText {
    return this.path.slice(nameStart(this));
  }

  /** Hidden nodes are omitted from listings and are not visible to watchers on their ancestors. */
  get isHidden(): boolean {
    return this.path.charCodeAt(nameStart(this)) === UNDERSCORE;
  }
}

const UNDERSCORE = 0x5f;

function nameStart({ parent }: TreeNode): number {
  return parent === null || parent.parent === null ? 1 : parent.path.length + 1;
}

/** Yields the node and all its descendants in pre-order. */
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

/** Matches a relative path, or an empty, `.` or `..` segment. */
const NOT_NORMALIZED = /^(?!\/)|\/\.{0,2}(?:\/|$)/;

/** Normalizes a path: absolute, with no empty, `.` or `..` segments and no trailing slash. */
export function cleanPath(path: ByteText): ByteText {
  if (!NOT_NORMALIZED.test(path)) return path;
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

/** Whether `path` is a descendant of `directory`. */
export function isBelow(path: ByteText, directory: ByteText): boolean {
  if (directory === "/") return path.length > 1;
  return (
    path.length > directory.length && path.startsWith(directory) && path[directory.length] === "/"
  );
}

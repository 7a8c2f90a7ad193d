/**
 * Reads the keys from an etcd 0.4 snapshot. The input is either a response from
 * `/v2/migration/snapshot` or a snapshot file from a data directory. The file starts with a
 * checksum and wraps the same content as the response. docs/spec/etcdctl-v2.md 10.
 */

import { crc32 } from "node:zlib";

/** Thrown for an invalid snapshot file. The message describes the problem. */
export class SnapshotError extends Error {
  override readonly name = "SnapshotError";
}

/** A key or directory that walk() visits. */
export type SnapshotNode =
  | { readonly kind: "directory"; readonly path: string }
  | {
      readonly kind: "key";
      readonly path: string;
      readonly value: string;
      /** Expiration time in Unix milliseconds, or null if the key never expires. */
      readonly expirationMs: number | null;
    };

/**
 * A node as stored in the snapshot. A directory always has `Children`, which may be an empty
 * object.
 */
interface StoredNode {
  readonly Value?: string;
  readonly ExpireTime?: string;
  readonly Children?: { readonly [name: string]: StoredNode } | null;
}

/** Go's zero time. */
const NO_EXPIRATION = "0001-01-01T00:00:00Z";
const CHECKSUM_LINE = /^([0-9a-f]{8})\n/;
const CHECKSUM_LINE_BYTES = 9;

export class OldSnapshot {
  readonly index: number;
  readonly #root: StoredNode;

  /** @throws SnapshotError. */
  constructor(file: Uint8Array) {
    const tree = parseObject(treeOf(Buffer.from(file.buffer, file.byteOffset, file.length)));
    const root = tree["Root"];
    if (!isNode(root) || !isDirectory(root)) throw new SnapshotError("it contains no key tree");
    this.#root = root;
    const index = tree["CurrentIndex"];
    this.index = typeof index === "number" ? index : 0;
  }

  /**
   * Returns the shortest prefix of `path` that does not exist, or null if the whole path exists.
   */
  missingPart(path: string): string | null {
    let node: StoredNode | undefined = this.#root;
    let seen = "";
    for (const name of partsOf(path)) {
      seen += `/${name}`;
      node = childOf(node, name);
      if (node === undefined) return seen;
    }
    return null;
  }

  /** Yields the node at `path` and its non-hidden descendants, sorted by name. */
  *walk(path: string): Generator<SnapshotNode, void> {
    const parts = partsOf(path);
    let top: StoredNode | undefined = this.#root;
    for (const name of parts) top = childOf(top, name);
    if (top === undefined) return;
    const waiting = [{ path: `/${parts.join("/")}`, node: top }];
    for (let next = waiting.pop(); next !== undefined; next = waiting.pop()) {
      const { path, node } = next;
      if (!isNode(node)) throw new SnapshotError(`${path} is neither a key nor a directory`);
      if (!isDirectory(node)) {
        yield {
          kind: "key",
          path,
          value: node.Value ?? "",
          expirationMs: expirationOf(node, path),
        };
        continue;
      }
      yield { kind: "directory", path };
      const names = Object.keys(node.Children!).filter((name) => !name.startsWith("_"));
      for (const name of names.sort().reverse()) {
        waiting.push({ path: `${path === "/" ? "" : path}/${name}`, node: node.Children![name]! });
      }
    }
  }
}

/** Extracts the JSON of the key tree from a snapshot file. */
function treeOf(file: Buffer): string {
  const checksum = CHECKSUM_LINE.exec(file.toString("latin1", 0, CHECKSUM_LINE_BYTES))?.[1];
  if (checksum === undefined) return file.toString("utf8");
  const content = file.subarray(CHECKSUM_LINE_BYTES);
  if (crc32(content) !== Number.parseInt(checksum, 16)) throw new SnapshotError("bad checksum");
  const outer = parseObject(content.toString("utf8"));
  const state = outer["state"] ?? outer["State"];
  if (typeof state !== "string") throw new SnapshotError("it contains no key tree");
  return Buffer.from(state, "base64").toString("utf8");
}

function parseObject(text: string): { readonly [name: string]: unknown } {
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch (error) {
    throw new SnapshotError((error as Error).message);
  }
  if (typeof value !== "object" || value === null) throw new SnapshotError("it is not a snapshot");
  return value as { readonly [name: string]: unknown };
}

function isNode(value: unknown): value is StoredNode {
  if (typeof value !== "object" || value === null) return false;
  const { Value = "", ExpireTime = "", Children = null } = value as { [name: string]: unknown };
  return (
    typeof Value === "string" && typeof ExpireTime === "string" && typeof Children === "object"
  );
}

function isDirectory({ Children = null }: StoredNode): boolean {
  return Children !== null;
}

function childOf(node: StoredNode | undefined, name: string): StoredNode | undefined {
  const children = node?.Children ?? {};
  return Object.hasOwn(children, name) ? children[name] : undefined;
}

function partsOf(path: string): readonly string[] {
  return path.split("/").filter((part) => part !== "");
}

function expirationOf({ ExpireTime = NO_EXPIRATION }: StoredNode, path: string): number | null {
  if (ExpireTime === NO_EXPIRATION || ExpireTime === "") return null;
  const instant = Date.parse(ExpireTime);
  if (Number.isNaN(instant)) throw new SnapshotError(`invalid expiration time for ${path}`);
  return instant;
}

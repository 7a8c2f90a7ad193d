/** The loaded part of the key tree. Each level holds one contiguous window of its children. */

import { computed, signal } from "@preact/signals";
import type { RangePage } from "../../../api/types.ts";
import { compareKeys, prefixEnd } from "../../../text/bytes.ts";

export interface TreeNode {
  readonly kind: "prefix" | "key";
  readonly path: string;
  readonly size?: number | undefined;
  readonly hasLease?: boolean;
}

export interface TreeRow extends Omit<TreeNode, "kind"> {
  /**
   * An `earlier` row is a placeholder for the children before the loaded window, and a `more` row
   * for the children after it.
   */
  readonly kind: TreeNode["kind"] | "earlier" | "more";
  readonly parent: string;
  readonly depth: number;
}

interface Level {
  nodes: readonly TreeNode[];
  /** The first key of the window. The empty string means the start of the level. */
  start: string;
  /** The exclusive end key of the window. Null if the window extends to the end of the level. */
  end: string | null;
  /**
   * Whether the level needs several pages. A paged level keeps key order, whereas a small level
   * lists prefixes first.
   */
  isPaged: boolean;
  /** The revision and the start key of the latest read. */
  lastRead: { readonly revision: number; readonly from: string };
  /** Reads of one level run in sequence, so that an older page never replaces a newer one. */
  queue: Promise<void>;
}

export type ListLevel = (prefix: string, from: string) => Promise<RangePage>;

export const rowId = ({ kind, path }: Pick<TreeRow, "kind" | "path">): string => `${kind} ${path}`;

export class KeyTree {
  readonly #list: ListLevel;
  readonly #levels = new Map<string, Level>();
  readonly #expanded = new Set<string>();
  readonly #version = signal(0);
  /** The error of the latest read. */
  readonly error = signal<unknown>(undefined);
  /** When the latest read succeeded, in milliseconds since the epoch. */
  loadedAt = 0;
  readonly rows = computed(() => {
    void this.#version.value;
    const rows: TreeRow[] = [];
    this.#addRows(rows, "", 0);
    return rows;
  });

  constructor(list: ListLevel) {
    this.#list = list;
  }

  isExpanded(prefix: string): boolean {
    return this.#expanded.has(prefix);
  }

  setExpanded(prefix: string, isExpanded: boolean): void {
    if (isExpanded) this.#expanded.add(prefix);
    else this.#expanded.delete(prefix);
    this.#version.value++;
  }

  /** Loads the next page of a level. Concurrent calls load the page only once. */
  loadMore(prefix: string): Promise<void> {
    const { end } = this.#level(prefix);
    return this.#read(prefix, (level) => (level.end === end ? end : null));
  }

  loadFromStart(prefix: string): Promise<void> {
    return this.#read(prefix, () => "");
  }

  /**
   * Expands `ancestors`, and moves each level's window so that it contains `path` or the next
   * ancestor of `path`.
   */
  async reveal(ancestors: readonly string[], path: string): Promise<void> {
    for (const prefix of ancestors) this.setExpanded(prefix, true);
    const include = async (prefix: string, child: string) => {
      await this.#read(prefix, ({ end }) => (end === "" ? "" : null));
      await this.#read(prefix, ({ nodes, isPaged }) => {
        if (nodes[countBefore(nodes, child)]?.path === child) return null;
        return isPaged ? child : "";
      });
    };
    await Promise.all(["", ...ancestors].map((prefix, i) => include(prefix, ancestors[i] ?? path)));
  }

  /**
   * Rereads the part of each level that is visible in `rows`, unless that part was already read at
   * `revision`.
   */
  async refresh(rows: readonly TreeRow[], revision: number): Promise<void> {
    const starts = new Map<string, string>();
    for (const { kind, parent, path } of rows) {
      if ((kind === "key" || kind === "prefix") && !starts.has(parent)) starts.set(parent, path);
    }
    const expanded = rows.filter(({ kind, path }) => kind === "prefix" && this.isExpanded(path));
    const prefixes = new Set(["", ...starts.keys(), ...expanded.map(({ path }) => path)]);
    const refreshLevel = (prefix: string) =>
      this.#read(prefix, (level) => {
        const { isPaged, nodes, start, lastRead } = level;
        const first = starts.get(prefix);
        // The window may have moved since the rows were rendered, and must not move back.
        const isInWindow = first !== undefined && covers(level, first);
        const from = isPaged && isInWindow && first !== nodes[0]?.path ? first : start;
        return lastRead.revision >= revision && lastRead.from === from ? null : from;
      });
    const earlierError = this.error.peek();
    await Promise.all([...prefixes].map(refreshLevel));
    // The rows may have been current already, so that no read has cleared the error.
    if (this.error.peek() === earlierError) this.error.value = undefined;
  }

  #level(prefix: string): Level {
    const lastRead = { revision: -1, from: "" };
    const level = this.#levels.get(prefix) ?? {
      nodes: [],
      start: "",
      end: "",
      isPaged: false,
      lastRead,
      queue: Promise.resolve(),
    };
    this.#levels.set(prefix, level);
    return level;
  }

  /**
   * @param startOf - called after earlier reads have finished. Returns the key to read from, or
   *   null to skip the read.
   */
  #read(prefix: string, startOf: (level: Level) => string | null): Promise<void> {
    const level = this.#level(prefix);
    level.queue = level.queue.then(async () => {
      const from = startOf(level);
      if (from === null) return;
      try {
        const page = await this.#list(prefix, from);
        const isFirst = level.end === "";
        mergePage(level, from, page);
        const [only, second] = level.nodes;
        if (isFirst && only?.kind === "prefix" && !second) this.#expanded.add(only.path);
        this.error.value = undefined;
        this.loadedAt = Date.now();
        this.#version.value++;
      } catch (error) {
        this.error.value = error;
      }
    });
    return level.queue;
  }

  #addRows(rows: TreeRow[], parent: string, depth: number): void {
    const { nodes, start, end, isPaged } = this.#level(parent);
    const rank = ({ kind }: TreeNode) => Number(kind === "key");
    if (start !== "") rows.push({ kind: "earlier", path: parent, parent, depth });
    for (const node of isPaged ? nodes : nodes.toSorted((a, b) => rank(a) - rank(b))) {
      rows.push({ ...node, parent, depth });
      if (node.kind === "prefix" && this.isExpanded(node.path))
        this.#addRows(rows, node.path, depth + 1);
    }
    if (end !== null) rows.push({ kind: "more", path: parent, parent, depth });
  }
}

function covers({ start, end }: Level, key: string): boolean {
  return compareKeys(start, key) <= 0 && (end === null || compareKeys(key, end) < 0);
}

/**
 * Replaces the part of the window that the page covers. If the page neither overlaps nor adjoins
 * the window, replaces the whole window.
 */
function mergePage(level: Level, from: string, page: RangePage): void {
  const fresh = [
    ...page.prefixes.map((path): TreeNode => ({ kind: "prefix", path })),
    ...page.entries.map(
      ({ key, size, lease }): TreeNode => ({
        kind: "key",
        path: key,
        size,
        hasLease: lease !== null,
      }),
    ),
  ].sort((a, b) => compareKeys(a.path, b.path));
  const last = fresh.at(-1);
  const afterLast = last?.kind === "prefix" ? prefixEnd(last.path)! : `${last?.path}\0`;
  const end = page.cursor === null ? null : afterLast;
  if (!covers(level, from) && from !== level.end)
    Object.assign(level, { nodes: [], start: from, end: from });
  const { nodes } = level;
  const keepsTail = end !== null && covers(level, end);
  const tail = keepsTail ? nodes.slice(countBefore(nodes, end)) : [];
  level.nodes = nodes.slice(0, countBefore(nodes, from)).concat(fresh, tail);
  if (!keepsTail) level.end = end;
  level.isPaged = from !== "" || end !== null;
  level.lastRead = { revision: page.revision, from };
}

/** Binary search for the number of nodes that sort before `key`. */
function countBefore(nodes: readonly TreeNode[], key: string): number {
  let [low, high] = [0, nodes.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    if (compareKeys(nodes[middle]!.path, key) < 0) low = middle + 1;
    else high = middle;
  }
  return low;
}

/**
 * Writes a bbolt file, the database format of Go members and Go tools, in one pass from sorted
 * pairs (docs/spec/disk-format.md 5.7). Pages are packed full and written in ID order. Only the
 * latest separators of each level stay in memory. The meta pages are written last, so an
 * interrupted write does not leave a valid file.
 *
 * As with etcd on Linux, no freelist is stored. There are no free pages.
 */

import { assert, compareBytes } from "@kvorum/base";
import type { OpenFile } from "../file-system.ts";
import {
  BUCKET_ELEMENT,
  BUCKET_HEADER_BYTES,
  ELEMENT_BYTES,
  encodeMeta,
  MAX_KEY_BYTES,
  MAX_PAGE_COUNT,
  PAGE_HEADER_BYTES,
  PageFlag,
  putUint32,
  writePageHeader,
} from "./page.ts";

const TXID = 2;
const OUTPUT_BYTES = 256 << 10;
/**
 * Parent pages are written once this many pages of a level are pending, so that a large tree does
 * not defer them all to the end.
 */
const WAITING_CHILDREN = 512;

interface Element {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  readonly flags: number;
}

/** A written page and its smallest key. */
interface Child {
  readonly key: Uint8Array;
  readonly id: number;
}

export class BboltWriter {
  readonly #file: OpenFile;
  readonly #pageBytes: number;
  #nextId = 2;
  /** Buffer of complete pages not yet written, starting at page `#outputId`. */
  #output = new Uint8Array(OUTPUT_BYTES);
  #outputBytes = 0;
  #outputId = 2;
  #unsyncedBytes = 0;
  readonly #roots: Element[] = [];
  #name: Uint8Array | null = null;
  #tree: Tree | null = null;

  /** @param options.file - empty and writable. */
  constructor(options: { file: OpenFile; pageBytes?: number }) {
    this.#file = options.file;
    this.#pageBytes = options.pageBytes ?? 4096;
  }

  /** Buckets may come in any order; each name once. */
  beginBucket(name: Uint8Array): void {
    assert(this.#tree === null, "a bucket begins inside another");
    this.#name = name;
    this.#tree = new Tree();
  }

  /**
   * Adds a pair. Keys must ascend within a bucket. The bytes are either copied before the call
   * returns or retained unchanged.
   */
  add(key: Uint8Array, value: Uint8Array): void {
    this.#addElement(this.#tree!, { key: key.slice(), value, flags: 0 });
  }

  endBucket(): void {
    const tree = this.#tree!;
    const { elements } = tree;
    let value: Uint8Array;
    if (tree.levels.length === 0 && tree.bytes <= this.#pageBytes / 4) {
      // In an inline bucket, the header is followed by a page image without an ID.
      value = new Uint8Array(BUCKET_HEADER_BYTES + tree.bytes);
      writeLeaf(value, { at: BUCKET_HEADER_BYTES, id: 0, overflow: 0, elements });
    } else {
      value = new Uint8Array(BUCKET_HEADER_BYTES);
      const rootId = this.#finishTree(tree);
      putUint32(value, 0, rootId >>> 0);
      putUint32(value, 4, Math.floor(rootId / 0x1_0000_0000));
    }
    this.#roots.push({ key: this.#name!, value, flags: BUCKET_ELEMENT });
    this.#tree = null;
  }

  /** Bytes written but not synced. During a large export, the caller should sync periodically. */
  get unsyncedBytes(): number {
    return this.#unsyncedBytes;
  }

  /** Syncs the written data without blocking this thread. */
  sync(): Promise<void> {
    this.#unsyncedBytes = 0;
    return new Promise((resolve, reject) => {
      this.#file.syncAsync((error) => (error === null ? resolve() : reject(error)));
    });
  }

  /** Writes the root and the meta pages and syncs the file. Resolves with its length. */
  async finish(): Promise<number> {
    assert(this.#tree === null, "the file ends inside a bucket");
    const root = new Tree();
    for (const element of this.#roots.sort((a, b) => compareBytes(a.key, b.key))) {
      this.#addElement(root, element);
    }
    const rootId = this.#finishTree(root);
    this.#flush();
    const meta = {
      pageBytes: this.#pageBytes,
      rootId,
      freelistId: null,
      highWaterMark: this.#nextId,
    };
    // All pages that the meta pages reference must be durable before the meta pages are written.
    await this.sync();
    this.#file.write(0, encodeMeta(0, { ...meta, txid: TXID }));
    this.#file.write(this.#pageBytes, encodeMeta(1, { ...meta, txid: TXID - 1 }));
    await this.sync();
    return this.#nextId * this.#pageBytes;
  }

  #addElement(tree: Tree, element: Element): void {
    const { key } = element;
    assert(key.length > 0 && key.length <= MAX_KEY_BYTES, `a key of ${key.length} bytes`);
    assert(
      tree.lastKey === null || compareBytes(tree.lastKey, key) < 0,
      "keys do not ascend within a bucket",
    );
    tree.lastKey = key;
    const bytes = ELEMENT_BYTES + key.length + element.value.length;
    const isFull = tree.bytes + bytes > this.#pageBytes || tree.elements.length >= MAX_PAGE_COUNT;
    if (isFull && tree.elements.length > 0) this.#writeLeafPage(tree);
    tree.elements.push({ key, value: tree.keep(element.value), flags: element.flags });
    tree.bytes += bytes;
  }

  #writeLeafPage(tree: Tree): void {
    const { id, page, overflow } = this.#allocate(tree.bytes);
    writeLeaf(page, { at: 0, id, overflow, elements: tree.elements });
    const key = tree.elements[0]?.key ?? new Uint8Array(0);
    tree.elements = [];
    tree.bytes = PAGE_HEADER_BYTES;
    this.#addChild(tree, 0, { key, id });
  }

  #addChild(tree: Tree, height: number, child: Child): void {
    const level = (tree.levels[height] ??= []);
    if (level.push(child) % WAITING_CHILDREN !== 0) return;
    const groups = this.#groups(level);
    // Keep the last group pending, because it may not be full.
    tree.levels[height] = groups.pop()!;
    for (const group of groups) this.#addChild(tree, height + 1, this.#writeBranchPage(group));
  }

  /** Writes the remaining leaf and branch pages and returns the root's ID. */
  #finishTree(tree: Tree): number {
    if (tree.elements.length > 0 || tree.levels.length === 0) this.#writeLeafPage(tree);
    for (let height = 0; ; height++) {
      const level = tree.levels[height]!;
      // A level that already has parent pages always has at least two pages pending.
      if (level.length === 1) return level[0]!.id;
      for (const group of this.#groups(level)) {
        this.#addChild(tree, height + 1, this.#writeBranchPage(group));
      }
    }
  }

  /** Packs children into pages of at least two each. */
  #groups(children: readonly Child[]): Child[][] {
    const groups: Child[][] = [];
    let group: Child[] = [];
    let bytes = PAGE_HEADER_BYTES;
    for (const child of children) {
      const more = ELEMENT_BYTES + child.key.length;
      if (group.length >= 2 && (bytes + more > this.#pageBytes || group.length >= MAX_PAGE_COUNT)) {
        groups.push(group);
        group = [];
        bytes = PAGE_HEADER_BYTES;
      }
      group.push(child);
      bytes += more;
    }
    const last = groups[groups.length - 1];
    if (group.length === 1 && last !== undefined) {
      if (last.length > 2) group.unshift(last.pop()!);
      else {
        last.push(...group);
        return groups;
      }
    }
    groups.push(group);
    return groups;
  }

  #writeBranchPage(children: readonly Child[]): Child {
    let bytes = PAGE_HEADER_BYTES;
    for (const { key } of children) bytes += ELEMENT_BYTES + key.length;
    const { id, page, overflow } = this.#allocate(bytes);
    writePageHeader(page, 0, { id, flags: PageFlag.branch, count: children.length, overflow });
    let data = PAGE_HEADER_BYTES + children.length * ELEMENT_BYTES;
    children.forEach(({ key, id: childId }, i) => {
      const at = PAGE_HEADER_BYTES + i * ELEMENT_BYTES;
      putUint32(page, at, data - at);
      putUint32(page, at + 4, key.length);
      putUint32(page, at + 8, childId >>> 0);
      putUint32(page, at + 12, Math.floor(childId / 0x1_0000_0000));
      page.set(key, data);
      data += key.length;
    });
    return { key: children[0]!.key, id };
  }

  /** Allocates a zeroed page, which must be filled before the next allocation. */
  #allocate(bytes: number): { id: number; page: Uint8Array; overflow: number } {
    const slots = Math.ceil(bytes / this.#pageBytes);
    const length = slots * this.#pageBytes;
    if (this.#outputBytes + length > this.#output.length) this.#flush();
    if (length > this.#output.length) this.#output = new Uint8Array(length);
    const page = this.#output.subarray(this.#outputBytes, this.#outputBytes + length).fill(0);
    this.#outputBytes += length;
    const id = this.#nextId;
    this.#nextId += slots;
    return { id, page, overflow: slots - 1 };
  }

  #flush(): void {
    if (this.#outputBytes === 0) return;
    this.#file.write(this.#outputId * this.#pageBytes, this.#output, this.#outputBytes);
    this.#unsyncedBytes += this.#outputBytes;
    this.#outputId = this.#nextId;
    this.#outputBytes = 0;
  }
}

/**
 * A tree under construction: the current leaf, and the written pages that have no parent yet, by
 * level from the leaves up.
 */
class Tree {
  elements: Element[] = [];
  bytes = PAGE_HEADER_BYTES;
  lastKey: Uint8Array | null = null;
  readonly levels: Child[][] = [];
  /** Value buffer reused for every leaf, to avoid garbage collection pressure. */
  #values = new Uint8Array(0);

  /** Copies the next element's value. The copy is valid until its leaf is written. */
  keep(value: Uint8Array): Uint8Array {
    const end = this.bytes + value.length;
    // Earlier values stay in the old buffer.
    if (end > this.#values.length) this.#values = new Uint8Array(2 * end);
    this.#values.set(value, this.bytes);
    return this.#values.subarray(this.bytes, end);
  }
}

function writeLeaf(
  target: Uint8Array,
  page: { at: number; id: number; overflow: number; elements: readonly Element[] },
): void {
  const { at, id, overflow, elements } = page;
  writePageHeader(target, at, { id, flags: PageFlag.leaf, count: elements.length, overflow });
  let data = at + PAGE_HEADER_BYTES + elements.length * ELEMENT_BYTES;
  for (let i = 0; i < elements.length; i++) {
    const { key, value, flags } = elements[i]!;
    const element = at + PAGE_HEADER_BYTES + i * ELEMENT_BYTES;
    putUint32(target, element, flags);
    putUint32(target, element + 4, data - element);
    putUint32(target, element + 8, key.length);
    putUint32(target, element + 12, value.length);
    target.set(key, data);
    target.set(value, data + key.length);
    data += key.length + value.length;
  }
}

/**
 * Renders large listings in chunks, so that they do not block other requests. The JSON is the same
 * as `eventJson` produces for a `get`.
 */

import { slicedSort } from "../sliced-sort.ts";
import type { ListingOptions, NodeView } from "./keyspace-event.ts";
import { directoryEnd, directoryStart, type JsonOptions, nodeJson } from "./keyspace-json.ts";
import {
  LISTING_CHUNK_CHARS,
  LISTING_STEP_COMPARISONS,
  LISTING_STEP_NODES,
  SHORT_LISTING_CHARS,
  SHORT_LISTING_NODES,
} from "./limits.ts";
import type { ByteText, TreeNode } from "./tree-node.ts";
import type { TreeSnapshot } from "./tree-snapshot.ts";

export type LongListingOptions = ListingOptions &
  JsonOptions & {
    /** Receives the next chunk of JSON, as UTF-8 bytes. */
    readonly write: (chunk: ByteText) => void;
  };

interface OpenDirectory {
  readonly view: NodeView;
  readonly children: readonly TreeNode[];
  next: number;
  /** True until a child has been rendered. */
  isEmpty: boolean;
}

/**
 * Whether the listing must be rendered in chunks. The scan stops as soon as the listing exceeds the
 * limits for a short listing.
 */
export function isLongListing(top: TreeNode, { isRecursive }: { isRecursive: boolean }): boolean {
  let nodesCount = 0;
  let charsCount = 0;
  const waiting = [top];
  for (let next = waiting.pop(); next !== undefined; next = waiting.pop()) {
    for (const child of next.children?.values() ?? []) {
      charsCount += child.value.length;
      if (++nodesCount > SHORT_LISTING_NODES || charsCount > SHORT_LISTING_CHARS) return true;
      if (isRecursive) waiting.push(child);
    }
  }
  return false;
}

/** Renders a listing. Yields frequently, whether or not a chunk was written. */
export function* renderListing(
  top: TreeNode,
  snapshot: TreeSnapshot,
  options: LongListingOptions,
): Generator<void, void> {
  // Joining makes a chunk one flat string. Concatenation would retain each of its pieces.
  const pieces = ['{"action":"get","node":'];
  let chunkLength = 0;
  let stepsCount = 0;
  const open = [yield* openDirectory(top, snapshot, options)];
  for (let directory = open.at(-1); directory !== undefined; directory = open.at(-1)) {
    const child = directory.children[directory.next++];
    let text = "";
    if (child === undefined) {
      const { view } = directory;
      text += directory.isEmpty ? nodeJson(view, options) : directoryEnd(view);
      open.pop();
    } else if (!child.isHidden) {
      text += directory.isEmpty ? directoryStart(directory.view, options) : ",";
      directory.isEmpty = false;
      if (options.isRecursive && child.isDirectory) {
        open.push(yield* openDirectory(child, snapshot, options));
      } else text += nodeJson(snapshot.viewOf(child), options);
    }
    if (text !== "") pieces.push(text);
    chunkLength += text.length;
    const isChunkFull = chunkLength >= LISTING_CHUNK_CHARS;
    if (isChunkFull) {
      options.write(pieces.splice(0).join(""));
      chunkLength = 0;
    }
    if (isChunkFull || ++stepsCount % LISTING_STEP_NODES === 0) yield;
  }
  options.write(`${pieces.join("")}}`);
}

function* openDirectory(
  node: TreeNode,
  snapshot: TreeSnapshot,
  { isSorted }: ListingOptions,
): Generator<void, OpenDirectory> {
  const view = snapshot.viewOf(node);
  let children = snapshot.childrenOf(node);
  if (isSorted && children.length <= SHORT_LISTING_NODES) children = children.toSorted(byPath);
  else if (isSorted) {
    const unsorted = children;
    const order = yield* slicedSort(
      new Uint32Array(unsorted.length).map((_, index) => index),
      (a, b) => byPath(unsorted[a]!, unsorted[b]!),
      LISTING_STEP_COMPARISONS,
    );
    children = Array.from(order, (index) => unsorted[index]!);
  }
  return { view, children, next: 0, isEmpty: true };
}

const byPath = (a: TreeNode, b: TreeNode): number => (a.path < b.path ? -1 : 1);

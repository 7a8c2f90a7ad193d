/** Lists the objects that a writer needs to append to a chain, without most of its segments. */

import type { Destination, ListedObject } from "../destination/destination.ts";
import { hex, parseName } from "../format/names.ts";

/**
 * Returns the files of the chain's full snapshots, and the segments since the second newest snapshot.
 * Names sort by first index, so starting at the newest snapshot would miss a segment that spans it.
 */
export async function listChainTail(
  listFolder: NonNullable<Destination["listFolder"]>,
  chain: string,
): Promise<ListedObject[]> {
  const { objects: fulls } = await listFolder(`${chain}/full/`);
  const [newest, previous] = parseAll(fulls)
    .filter(({ kind }) => kind === "manifest")
    .sort((a, b) => b.index - a.index);
  if (newest === undefined) return fulls;
  const log = `${chain}/log/`;
  if (previous !== undefined) {
    const { objects } = await listFolder(log, hex(previous.index));
    if (isContinuous(objects, newest.index)) return [...fulls, ...objects];
  }
  return [...fulls, ...(await listFolder(log)).objects];
}

const parseAll = (objects: readonly ListedObject[]) =>
  objects.flatMap(({ name }) => parseName(name) ?? []);

/** Whether there are segments, and they have no gap after `index`. */
function isContinuous(objects: readonly ListedObject[], index: number): boolean {
  const segments = parseAll(objects).filter((object) => object.kind === "segment");
  let last = index;
  for (const segment of segments.sort((a, b) => a.first - b.first)) {
    if (segment.first > last + 1) return false;
    last = Math.max(last, segment.index);
  }
  return segments.length > 0;
}

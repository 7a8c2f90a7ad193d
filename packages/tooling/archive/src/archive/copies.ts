/** Recognizes chains that are copies of one history, as members write them to a shared directory. */

import { ObjectError } from "../errors.ts";
import { MissingIdentityError } from "../format/encryption.ts";
import type { Anchor } from "../format/metadata.ts";
import { anchorOf } from "../format/redaction.ts";
import { entriesOf } from "../format/segment.ts";
import type { Archive } from "./archive.ts";
import { problemsOf, sharesLog, type UsableChain } from "./chains.ts";

/**
 * Returns the chain that reaches furthest, if it provably contains the last write of each other
 * chain. The result depends only on the archive, so all hosts select the same chain.
 */
export async function furthestCopy(
  archive: Archive,
  chains: readonly UsableChain[],
): Promise<UsableChain | undefined> {
  const [furthest, ...others] = chains.toSorted(
    (a, b) =>
      b.end.index - a.end.index ||
      problemsOf(a).length - problemsOf(b).length ||
      (a.name < b.name ? -1 : 1),
  );
  if (furthest === undefined) return undefined;
  try {
    for (const other of others) {
      // Cluster IDs and indexes prove nothing, because a re-created cluster repeats both.
      const anchor = sharesLog(furthest, other) ? await lastAnchor(archive, other) : null;
      if (anchor === null || !(await contains(archive, furthest, anchor))) return undefined;
    }
  } catch (error) {
    // The proof is in an object that is corrupt or cannot be decrypted.
    if (error instanceof ObjectError || error instanceof MissingIdentityError) return undefined;
    throw error;
  }
  return furthest;
}

async function lastAnchor(
  archive: Archive,
  { fulls, segments, end }: UsableChain,
): Promise<Anchor | null> {
  const segment = segments.find(({ last }) => last === end.index);
  if (segment !== undefined) return (await archive.header(segment.name)).anchor;
  return fulls.find(({ index }) => index === end.index)?.anchor ?? null;
}

async function contains(
  archive: Archive,
  chain: UsableChain,
  { index, sha256 }: Anchor,
): Promise<boolean> {
  const isEqual = (anchor: Anchor | null) => anchor?.index === index && anchor.sha256 === sha256;
  if (chain.fulls.some(({ anchor }) => isEqual(anchor))) return true;
  const file = chain.segments.find(({ first, last }) => first <= index && index <= last);
  if (file === undefined) return false;
  const segment = await archive.segment(file.name);
  if (isEqual(segment.header.anchor)) return true;
  const entries = await entriesOf(segment, archive.identities);
  const { term, type, data } = entries[index - file.first]!;
  return isEqual(anchorOf([{ Index: index, Term: term, Type: type, Data: data }]));
}

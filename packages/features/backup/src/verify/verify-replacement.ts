/** Verifies a full snapshot before retention removes the older objects that it replaces. */

import {
  applySegments,
  type Damage,
  differences,
  gapName,
  gapsOf,
  isUsable,
  loadFull,
  type Manifest,
  manifestName,
  ObjectError,
  orObjectError,
  type ReplayContext,
} from "@kvorum/archive";

/**
 * Checks that `full` and the log up to the next full snapshot can be restored. Later restore points
 * start from that next snapshot, which is verified in turn when it becomes the replacement.
 *
 * @param depth - an encrypted archive is verified only by checksums if there is no private key.
 * @returns the first unusable object, or null.
 */
export async function verifyReplacement(
  context: ReplayContext,
  full: Manifest,
  depth: "replay" | "checksums",
): Promise<Damage | null> {
  return (await orObjectError(check(context, full, depth)))?.damage ?? null;
}

async function check(
  context: ReplayContext,
  full: Manifest,
  depth: "replay" | "checksums",
): Promise<void> {
  const { archive } = context;
  const chain = (await archive.chains()).find(({ name }) => name === full.chain);
  if (chain === undefined || !isUsable(chain))
    throw (
      chain?.unreadable[0]?.error ??
      new ObjectError(manifestName(full.chain, full.index), "is missing")
    );
  const next = chain.fulls.find(({ index }) => index > full.index);
  // A new full snapshot can be archived before the segment that leads up to it.
  const logEnd = chain.segments.reduce((end, { last }) => Math.max(end, last), full.index);
  const lastIndex = Math.min(next?.index ?? logEnd, logEnd);
  const gap = gapsOf(chain).find(({ first, last }) => last > full.index && first <= lastIndex);
  // The log before an unreadable snapshot may have expired.
  const denied =
    gap && chain.unreadable.find(({ kind, first }) => kind === "manifest" && first >= gap.last);
  if (denied !== undefined) throw denied.error;

  const isEncrypted = [full, next ?? full].some(({ recipients }) => recipients.length > 0);
  if (depth === "checksums" || (isEncrypted && archive.identities.length === 0)) {
    await archive.checkFull(full);
    if (gap !== undefined) throw new ObjectError(gapName(chain, gap), "is missing");
    for (const { name, first, last } of chain.segments)
      if (last > full.index && first <= lastIndex) await archive.segment(name);
    return;
  }

  const state = await loadFull(context, chain, full);
  const compareWith = ({ index, state: expected }: Manifest): void => {
    const found = differences(state.digest(), expected).join(", ");
    if (found === "") return;
    const problem = `differs from the replay that starts at index ${full.index}: ${found}`;
    throw new ObjectError(manifestName(chain.name, index), problem);
  };
  try {
    compareWith(full);
    await applySegments(context, chain, state, { kind: "index", value: lastIndex });
    if (state.index === next?.index) compareWith(next);
  } finally {
    await state.close();
  }
}

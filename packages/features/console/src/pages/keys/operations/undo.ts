/** Plans the undo of an operation's writes, or of any revision. */

import { BULK_BYTES, BULK_KEYS } from "@kvorum/key-formats/limits";
import { isSuperseded } from "@kvorum/key-formats/planner";
import type { Cluster, PastWrite, StoredKey } from "./cluster.ts";
import { digestOfWrites, writesOf } from "./history.ts";
import type { Move, Writes } from "./journal.ts";
import { type Draft, deletion, expiryOf, isNoOp, put, type Step } from "./steps.ts";

type KeyState = PastWrite & { readonly current: StoredKey | undefined };

export const otherHistory = (): Error =>
  new Error(
    "This operation was made on another cluster, or before this one was restored or created again.",
  );

/** @throws Error unless the history has exactly the recorded writes. */
async function readWrites(cluster: Cluster, subject: Writes): Promise<PastWrite[]> {
  const byKey = new Map<string, PastWrite>();
  let [count, bytes, digest] = [0, 0, 0];
  for await (const write of writesOf(cluster, subject, true)) {
    if (!byKey.has(write.key)) byKey.set(write.key, write);
    digest = (digest + digestOfWrites([write])) | 0;
    bytes += write.past?.value.length ?? 0;
    // A rename makes two writes for each key.
    if (++count > 4 * BULK_KEYS || bytes > 4 * BULK_BYTES)
      throw new Error("This change is too large for the console. Use kvorum revert --undo.");
  }
  if (count !== (subject.writes ?? Math.max(1, count)))
    throw new Error(
      "This cannot be undone, because its history has been compacted, or you may no longer read it.",
    );
  if (digest !== (subject.digest ?? digest)) throw otherHistory();
  return [...byKey.values()].reverse();
}

/** Groups the two keys of each move as source and target. Every other key is alone. */
function groupMoves(states: readonly KeyState[], move: Move | undefined): KeyState[][] {
  const byKey = new Map(states.map((state) => [state.key, state]));
  const targets = new Map<KeyState, KeyState>();
  for (const state of states) {
    if (!move || !state.past || !state.key.startsWith(move.source)) continue;
    const target = byKey.get(move.target + state.key.slice(move.source.length));
    if (target?.result && target.revision === state.revision) targets.set(state, target);
  }
  const paired = new Set(targets.values());
  return states
    .filter((state) => !paired.has(state))
    .map((state) => (targets.has(state) ? [state, targets.get(state)!] : [state]));
}

const inverseOf = ({ key, past, current }: KeyState) =>
  past ? put(key, current, past) : deletion(key, current);

/**
 * Reverts the keys that the subject wrote and that no client has written since. A move is reverted
 * only as a whole, so that its key is neither lost nor duplicated.
 * @param isUndone - whether an earlier attempt has reverted the key.
 */
export async function draftUndo(
  cluster: Cluster,
  subject: Writes,
  move: Move | undefined,
  isUndone: (key: string) => boolean,
): Promise<Draft> {
  const writes = (await readWrites(cluster, subject)).filter(({ key }) => !isUndone(key));
  const currents = await cluster.read(writes);
  const states = writes.map((write, i) => ({ ...write, current: currents[i] }));
  const steps: Step[] = [];
  const conflicts: Step[] = [];
  const kept: string[] = [];
  for (const group of groupMoves(states, move)) {
    const step = group.map(inverseOf);
    if (step.every(isNoOp)) continue;
    const changed = group.find(({ result, current }) => isSuperseded(result, current));
    const [source, target] = group as [KeyState, KeyState?];
    if (changed === undefined) steps.push(step);
    // Moving the other client's value back discards nothing.
    else if (changed === target && target.current)
      conflicts.push([put(source.key, source.current, target.current), step[1]!]);
    else kept.push(changed.key);
  }
  const hasExpired = await expiryOf(
    cluster,
    [...steps, ...conflicts].flat().map(({ lease }) => lease),
  );
  const isExpired = (step: Step) => step.some(({ lease }) => hasExpired(lease));
  // Deletions come last, in case the subject has moved keys in a way that is not recorded.
  const rank = ([first]: Step) => Number(first!.value === null);
  return {
    steps: steps.filter((step) => !isExpired(step)).sort((a, b) => rank(a) - rank(b)),
    conflicts: conflicts.filter((step) => !isExpired(step)),
    kept,
    expired: [...steps, ...conflicts].filter(isExpired).map(([first]) => first!.key),
  };
}

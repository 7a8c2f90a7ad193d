/** Writes a plan. */

import type { Client } from "@kvorum/client";
import { readKeys, transactionsOf, writeGuarded } from "@kvorum/feature-kit/command";
import { haveSameValue, type Step } from "./plan.ts";

/** etcd's default `--max-request-bytes`, less the request's header. */
const TXN_BYTES = 1.5 * 2 ** 20 - 1024;

/** Filled in as the writes proceed, so that it is also valid after a failure. */
export class Outcome {
  readonly revisions: number[] = [];
  /** The keys that another client changed after the plan's revision. */
  readonly conflicts: Uint8Array[] = [];
  written = 0;
  /** The number of keys that already had the source's value, as after an earlier attempt. */
  alreadyReverted = 0;
  hasCreatedKeys = false;
}

export const groupSteps = (steps: readonly Step[]): Step[][] =>
  transactionsOf(steps, TXN_BYTES, ({ bytes }) => bytes);

/** Writes one transaction. After a conflict it writes the other keys, unless `isAtomic` is set. */
export async function applyGroup(
  client: Client,
  steps: readonly Step[],
  isAtomic: boolean,
  outcome: Outcome,
): Promise<void> {
  const sources = steps.map(({ key, sourceRevision }) => ({ key, revision: sourceRevision }));
  const { entries } = await readKeys(client, sources);
  let due = steps.map(({ key, modRevision }, i) => {
    const past = entries[i];
    return { key, modRevision, past, value: past?.value ?? null };
  });
  while (due.length > 0) {
    const revision = await writeGuarded(client, due);
    if (revision !== null) {
      outcome.revisions.push(revision);
      outcome.written += due.length;
      outcome.hasCreatedKeys ||= due.some(({ modRevision }) => modRevision === 0);
      return;
    }
    const live = (await readKeys(client, due)).entries;
    due = due.filter(({ key, modRevision, past }, i) => {
      if ((live[i]?.modRevision ?? 0) === modRevision) return true;
      if (haveSameValue(past, live[i])) outcome.alreadyReverted++;
      else outcome.conflicts.push(key);
      return false;
    });
    if (isAtomic && outcome.conflicts.length > 0) return;
  }
}

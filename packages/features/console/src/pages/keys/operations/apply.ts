/** Applies a plan, and records each request before it is sent, so that no transaction is lost. */

import { applyTransaction, dueSteps, Outcome, type Store } from "@kvorum/key-formats/planner";
import { Problem, withTitle } from "../../../api/problem.ts";
import { formatCount } from "../../../text/format.ts";
import { inBatches } from "../data/batches.ts";
import type { Cluster } from "./cluster.ts";
import { type Applied, confirm, digestOf } from "./history.ts";
import { type Journal, newId, type Operation, type Unconfirmed, update } from "./journal.ts";
import { countsOf, type Plan } from "./plan.ts";
import type { PlannedChange, Step } from "./steps.ts";

/** @param send - resolves with null if the request had no effect. */
async function recorded(
  cluster: Cluster,
  journal: Journal,
  operation: Operation,
  {
    after,
    transaction,
    ...counts
  }: Pick<Unconfirmed, "after" | "transaction"> & Partial<Operation>,
  send: () => Promise<Applied | null>,
): Promise<Applied | null> {
  const request = { id: newId(), sentAt: cluster.now(), after, transaction };
  update(journal, operation, ({ unconfirmed }) => ({
    ...counts,
    unconfirmed: [...unconfirmed, request],
  }));
  try {
    const applied = await send();
    confirm(journal, operation, request, applied);
    return applied;
  } catch (error) {
    // Go etcd can apply a write and still report that the database is full.
    const wasRejected =
      error instanceof Problem && !error.mayHaveHappened && error.code !== "NoSpace";
    if (wasRejected) confirm(journal, operation, request, null);
    throw error;
  }
}

function throwIfConflicts({ conflicts: [key, ...others], written }: Outcome<string>): void {
  if (key === undefined) return;
  const more = others.length > 0 ? ` and ${formatCount(others.length, "other key")}` : "";
  const result = written === 0 ? "Nothing was changed" : "Stopped";
  throw new Error(`${result}, because another client has changed ${key}${more} since the preview.`);
}

const bytesOf = (step: Step): number =>
  step.reduce((sum, { key, value }) => sum + 2 * key.length + (value?.length ?? 0), 0);

/**
 * Applies the steps in order, and stops at the first conflict. A conflict that already exists stops
 * it before the first write.
 * @param beforeWrite - receives the number of steps that are done. It can throw to stop.
 */
export async function applyPlan(
  cluster: Cluster,
  journal: Journal,
  plan: Plan,
  beforeWrite: (done: number) => void,
): Promise<void> {
  const { operation, revision: after, steps } = plan;
  const outcome = new Outcome<string>();
  const done = () => outcome.written + outcome.alreadyWritten;
  const store: Store<string, PlannedChange> = {
    read: (keys) => cluster.read(keys),
    async write(batch) {
      beforeWrite(done());
      const writes = batch.flat();
      const { key, modRevision } = writes[0]!;
      const digest = digestOf(writes.map(({ key, value, lease }) => [key, value, lease]));
      const transaction = { key, modRevision, digest, keys: batch.length };
      const request = { after, transaction, ...countsOf(plan, done()) };
      const applied = await recorded(cluster, journal, operation, request, async () => {
        const revision = await cluster.write(writes);
        return revision === null ? null : { revision, keys: batch.length, writes: writes.length };
      });
      return applied?.revision ?? null;
    },
  };
  const due = await dueSteps(store, steps, outcome).catch((cause) => {
    throw withTitle("Nothing was changed, because the current state cannot be read.", cause);
  });
  throwIfConflicts(outcome);
  await inBatches(due, bytesOf, async (batch) => {
    await applyTransaction(store, batch, true, outcome);
    throwIfConflicts(outcome);
  });
}

/**
 * Deletes the operation's prefix in one transaction, however many keys it has.
 * @throws Error if a key has been written since the operation's revision.
 */
export async function deleteAll(cluster: Cluster, journal: Journal, operation: Operation) {
  const request = { after: operation.revision, transaction: null, remaining: 1 };
  const applied = await recorded(cluster, journal, operation, request, async () => {
    const result = await cluster.deletePrefix(operation.prefixes[0]!, operation.revision);
    if (!result?.deleted) return null;
    return { revision: result.revision, keys: result.deleted, writes: result.deleted };
  });
  if (applied === null)
    throw new Error(
      "Nothing was deleted, because another client has changed these keys since the preview.",
    );
}

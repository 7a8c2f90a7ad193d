/** Applies a plan, and records each request before it is sent, so that no transaction is lost. */

import { applyTransaction, dueSteps, Outcome, type Store } from "@kvorum/key-formats/planner";
import { isProblem, Problem, withTitle } from "../../../api/problem.ts";
import { formatCount } from "../../../text/format.ts";
import { inBatches } from "../data/batches.ts";
import type { Cluster, StoredKey } from "./cluster.ts";
import { type Applied, confirm, digestOf, witnessOf } from "./history.ts";
import {
  find,
  type Journal,
  latest,
  newId,
  type Operation,
  type Unconfirmed,
  update,
} from "./journal.ts";
import { conflictKeyOf, countsOf, type Plan, type PlanOptions, planOperation } from "./plan.ts";
import { expiryOf, type PlannedChange, type Step } from "./steps.ts";

/** How often a key that the user has chosen to include is tried again after another conflict. */
const INCLUDE_RETRIES = 3;

/** @param send - resolves with null if the request had no effect. */
async function recorded(
  cluster: Cluster,
  journal: Journal,
  operation: Operation,
  {
    after,
    transaction,
    witness,
    ...counts
  }: Pick<Unconfirmed, "after" | "transaction" | "witness"> & Partial<Operation>,
  send: () => Promise<Applied | null>,
): Promise<Applied | null> {
  const request = { id: newId(), sentAt: cluster.now(), after, transaction, witness };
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

const bytesOf = (step: Step): number =>
  step.reduce((sum, { key, value }) => sum + 2 * key.length + (value?.length ?? 0), 0);

/**
 * Applies the steps in order. Skips those whose lease has expired or whose keys another client has
 * changed, and returns the changed keys.
 * @param beforeWrite - receives the number of steps that are done. It can throw to stop.
 */
export async function applyPlan(
  cluster: Cluster,
  journal: Journal,
  plan: Plan,
  beforeWrite: (done: number) => void,
): Promise<string[]> {
  const { operation, revision: after, steps } = plan;
  const outcome = new Outcome<string>();
  const done = () => outcome.written + outcome.alreadyWritten;
  const store: Store<string, PlannedChange> = {
    read: (keys) => cluster.read(keys),
    async write(batch) {
      beforeWrite(done());
      const writes = batch.flat();
      const { key, modRevision, value, before } = writes[0]!;
      const digest = digestOf(
        writes.map((one) => [one.key, one.modRevision, one.value, one.lease]),
      );
      const transaction = { key, modRevision, digest, keys: batch.length };
      const witness =
        value === null ? witnessOf(key, before!.value, modRevision) : witnessOf(key, value);
      const request = { after, transaction, witness, ...countsOf(plan, done()) };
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
  let leaseError: Problem | undefined;
  const send = (batch: readonly Step[]): Promise<void> =>
    applyTransaction(store, batch, false, outcome).catch(async (error: unknown) => {
      if (!isProblem(error, "LeaseNotFound")) throw error;
      const hasExpired = await expiryOf(
        cluster,
        batch.flat().map(({ lease }) => lease),
      );
      const alive = batch.filter((step) => !step.some(({ lease }) => hasExpired(lease)));
      if (alive.length === batch.length) throw error;
      leaseError = error;
      await send(alive);
    });
  await inBatches(due, bytesOf, send);
  if (leaseError && done() === 0) throw leaseError;
  return [...new Set(outcome.conflicts)];
}

function nothingChanged([key, ...others]: readonly string[]): Error {
  const more = others.length > 0 ? ` and ${formatCount(others.length, "other key")}` : "";
  const keys = key === undefined ? "these keys" : key + more;
  return new Error(
    `Nothing was changed, because another client has changed ${keys} since the preview.`,
  );
}

/**
 * Applies a plan, and records every key that is left as skipped, so that the operation finishes
 * however often other clients write.
 * @throws Error if every step was skipped.
 */
export async function finishPlan(
  cluster: Cluster,
  journal: Journal,
  plan: Plan,
  options: PlanOptions = {},
  beforeWrite: (done: number) => void = () => {},
): Promise<void> {
  const { operation } = plan;
  const keyOf = (step: Step) => conflictKeyOf(operation, step);
  const included = new Set(options.includesConflicts ? plan.conflicts.map(keyOf) : []);
  const conflicts = await applyPlan(cluster, journal, plan, beforeWrite);
  if (plan.isPartial) throw new Error("This part is finished. Continue with the next one.");
  const isUnchanged = () => latest(journal, operation).keys === operation.keys;
  const planRest = () =>
    planOperation(cluster, journal, operation, { ...options, includesConflicts: false }).catch(
      (cause) => {
        if (isUnchanged()) throw cause;
        throw withTitle("The changes were applied, but their result cannot be checked.", cause);
      },
    );
  let rest = await planRest();
  for (let retries = 0; retries < INCLUDE_RETRIES; retries++) {
    const steps = rest.conflicts.filter((step) => included.has(keyOf(step)));
    if (steps.length === 0) break;
    await applyPlan(cluster, journal, { ...rest, steps }, () => beforeWrite(plan.steps.length));
    rest = await planRest();
  }
  if (isUnchanged() && conflicts.length > 0) throw nothingChanged(conflicts);
  const skippedKeys = [...rest.steps.map((step) => step.at(-1)!.key), ...rest.skippedKeys];
  if (find(journal, operation.id))
    update(journal, operation, () => countsOf({ ...rest, steps: [], skippedKeys }, 0));
}

/**
 * Deletes the operation's prefix in one transaction, however many keys it has. Returns false if a
 * key has been written since the operation's revision, or if no key is left.
 * @param sample - one of the keys at that revision.
 */
export async function deleteAll(
  cluster: Cluster,
  journal: Journal,
  operation: Operation,
  sample?: StoredKey,
): Promise<boolean> {
  const witness = sample && witnessOf(sample.key, sample.value, sample.modRevision);
  const request = { after: operation.revision, transaction: null, witness, remaining: 1 };
  const applied = await recorded(cluster, journal, operation, request, async () => {
    const result = await cluster.deletePrefix(operation.prefixes[0]!, operation.revision);
    if (!result?.deleted) return null;
    return { revision: result.revision, keys: result.deleted, writes: result.deleted };
  });
  return applied !== null;
}

/** Deletes the operation's prefix, except for the keys that have been written since its revision. */
export async function deleteUnchanged(
  cluster: Cluster,
  journal: Journal,
  operation: Operation,
  sample: StoredKey,
): Promise<void> {
  if (await deleteAll(cluster, journal, operation, sample)) return;
  const source = operation.prefixes[0]!;
  const intent = { kind: "delete", source, isPrefix: true, isStepwise: true } as const;
  const plan = await planOperation(cluster, journal, { ...operation, intent }).catch((cause) => {
    throw withTitle("Nothing was deleted, because another client has changed some keys.", cause);
  });
  if (plan.steps.length === 0) throw nothingChanged(plan.skippedKeys);
  await finishPlan(cluster, journal, plan);
}

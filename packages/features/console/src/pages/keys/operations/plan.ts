/** Plans an operation from the current keys. Starting, continuing and undoing are all this one step. */

import type { ImportedEntry } from "@kvorum/key-formats/import-file";
import type { Cluster, StoredKey } from "./cluster.ts";
import {
  draftCopy,
  draftDeletion,
  draftImport,
  draftRestoreKey,
  draftRestorePrefix,
  draftUndelete,
} from "./drafts.ts";
import { isFromOtherHistory, settle, writesOf } from "./history.ts";
import { find, type Journal, type Operation, update } from "./journal.ts";
import type { Draft, PlannedChange, Step } from "./steps.ts";
import { draftUndo, otherHistory } from "./undo.ts";

export interface PlanOptions {
  /** The contents of an import's file. */
  readonly entries?: readonly ImportedEntry[] | undefined;
  /** Adds the conflicts to the steps. */
  readonly includesConflicts?: boolean;
  /** Restores a deleted key whose lease has expired as a permanent key. */
  readonly restoresExpired?: boolean;
}

export interface Plan extends Required<Draft> {
  /** The record from which the plan was computed. */
  readonly operation: Operation;
  /** A revision that precedes all reads of the plan. */
  readonly revision: number;
  /** The keys that it leaves as they are, because of a conflict or an expired lease. */
  readonly skippedKeys: readonly string[];
}

/** The record of an operation names this many of the keys that it has skipped. */
const NAMED_KEYS = 5;

/** Returns the key of a conflicting step that another client has written. */
export function conflictKeyOf({ intent, revision }: Operation, step: Step): string {
  if (intent.kind === "undo") return step[1]!.key;
  return step.find(({ modRevision }) => modRevision > revision)!.key;
}

/** The keys that an operation has already written. */
class OwnWrites {
  /** Whether each key was put, and not deleted. A compaction removes keys from it. */
  readonly #isPut = new Map<string, boolean>();
  readonly #revisions: ReadonlySet<number>;

  private constructor({ transactions }: Operation) {
    this.#revisions = new Set(transactions);
  }

  static async read(cluster: Cluster, operation: Operation): Promise<OwnWrites> {
    const own = new OwnWrites(operation);
    for await (const { key, result } of writesOf(cluster, operation, false))
      own.#isPut.set(key, result !== undefined);
    return own;
  }

  readonly has = (key: string): boolean => this.#isPut.has(key);

  readonly hasPut = ({ key, modRevision }: StoredKey): boolean =>
    this.#isPut.get(key) === true || this.#revisions.has(modRevision);

  /** Whether the operation made the latest write to the key. */
  readonly isLatest = ({ key, before }: PlannedChange): boolean =>
    before ? this.#revisions.has(before.modRevision) : this.#isPut.get(key) === false;
}

async function draftOf(
  cluster: Cluster,
  journal: Journal,
  { intent, revision }: Operation,
  own: OwnWrites,
  { entries = [], restoresExpired = false }: PlanOptions,
): Promise<Draft> {
  switch (intent.kind) {
    case "rename":
    case "copy":
      return await draftCopy(cluster, intent, revision, own.hasPut);
    case "delete":
      return await draftDeletion(cluster, intent);
    case "import":
      return await draftImport(cluster, entries, intent.overwrites);
    case "restore":
      return await (intent.isPrefix ? draftRestorePrefix : draftRestoreKey)(cluster, intent);
    case "undelete": {
      const options = { subject: find(journal, intent.of), restoresExpired, isRestored: own.has };
      return await draftUndelete(cluster, intent, options);
    }
    case "undo": {
      const recorded = find(journal, intent.of);
      const subject = recorded ? await settle(cluster, journal, recorded) : intent.subject;
      return await draftUndo(cluster, subject, intent.subjectMove, own.has);
    }
  }
}

/**
 * An operation writes each key at most once. Unless the user chooses so, it never discards a value
 * that another client has written since the first preview.
 */
export async function planOperation(
  cluster: Cluster,
  journal: Journal,
  started: Operation,
  options: PlanOptions = {},
): Promise<Plan> {
  const operation = await settle(cluster, journal, started);
  const subject = find(journal, "of" in operation.intent ? operation.intent.of : undefined);
  for (const one of [operation, subject])
    if (one && (await isFromOtherHistory(cluster, one))) throw otherHistory();
  const revision = await cluster.revision();
  const own = await OwnWrites.read(cluster, operation);
  const draft = await draftOf(cluster, journal, operation, own, options);
  // A delayed transaction that was applied during these reads would look like another client's.
  if ((await settle(cluster, journal, operation)).writes !== operation.writes)
    return await planOperation(cluster, journal, operation, options);
  const { expired = [], notes = [], isPartial = false } = draft;
  const [conflicts, kept] = [[...(draft.conflicts ?? [])], [...(draft.kept ?? [])]];
  const isNewer = ({ modRevision }: PlannedChange) => modRevision > operation.revision;
  const due: Step[] = [];
  for (const step of draft.steps) {
    if (step.some((change) => own.has(change.key) || own.isLatest(change))) {
      const changed = step.findLast((change) => !own.isLatest(change));
      if (changed) kept.push(changed.key);
    } else if (operation.intent.kind !== "undo" && step.some(isNewer)) conflicts.push(step);
    else due.push(step);
  }
  const steps = options.includesConflicts ? [...due, ...conflicts] : due;
  const excluded = options.includesConflicts ? [] : conflicts;
  const skippedKeys = [
    ...excluded.map((step) => conflictKeyOf(operation, step)),
    ...kept,
    ...expired,
  ];
  const skips = { conflicts, kept, expired, skippedKeys };
  const plan = { operation, revision, steps, notes, isPartial, ...skips };
  if (find(journal, operation.id)) update(journal, operation, () => countsOf(plan, 0));
  return plan;
}

/** Returns the counts for the operation's record, once `done` steps of the plan are applied. */
export function countsOf({ steps, skippedKeys, isPartial }: Plan, done: number) {
  return {
    remaining: steps.length - done + Number(isPartial),
    skipped: skippedKeys.length,
    skippedKeys: skippedKeys.slice(0, NAMED_KEYS),
    isPartial,
  };
}

/** The record of an operation: what the user asked for, and which transactions it has made. */

/** One key, or all keys with a prefix. */
export interface Selection {
  readonly source: string;
  readonly isPrefix: boolean;
}

export interface Move {
  readonly source: string;
  readonly target: string;
}

/** The writes of some revisions. */
export interface Writes {
  /** Together they cover every key that was written. */
  readonly prefixes: readonly string[];
  readonly transactions: readonly number[];
  /** The number of puts and deletions, if it is known. */
  readonly writes?: number;
  /** The sum of the transactions' digests, if it is known. */
  readonly digest?: number | undefined;
}

/**
 * One version of a key that a transaction wrote or deleted. It identifies the history, because a
 * cluster that has been restored or created again can reuse both its ID and its revisions.
 */
export interface Witness {
  readonly key: string;
  /** Absent if the transaction itself writes this version. */
  readonly revision?: number | undefined;
  readonly digest: number;
}

export type Intent =
  | ({ readonly kind: "rename" | "copy" } & Selection & Move)
  | ({
      readonly kind: "delete";
      /** Deletes a prefix key by key, so that it can skip some. */
      readonly isStepwise?: boolean;
    } & Selection)
  | ({ readonly kind: "restore"; readonly revision: number } & Selection)
  | {
      readonly kind: "import";
      readonly prefix: string;
      readonly fileName: string;
      /** The digest of the file's keys and values. */
      readonly digest: number;
      readonly overwrites: boolean;
      /** The fields of the import dialog, which reads the file again to continue. */
      readonly form: object;
    }
  | {
      readonly kind: "undelete";
      readonly prefix: string;
      readonly deletedAt: number;
      /** The ID of the operation that has deleted the keys, if there is one. */
      readonly of?: string;
    }
  | {
      readonly kind: "undo";
      readonly title: string;
      /** The ID of the operation. If the journal has it, its record replaces `subject`. */
      readonly of?: string;
      readonly subject: Writes;
      /** Set if the subject has moved keys. */
      readonly subjectMove?: Move | undefined;
    };

/** A write request whose response has not arrived. */
export interface Unconfirmed {
  readonly id: string;
  readonly sentAt: number;
  /** A revision that precedes the request. */
  readonly after: number;
  /** Identifies a transaction in the history. It is null for the deletion of a prefix. */
  readonly transaction: {
    /** Its first key, and that key's guard. */
    readonly key: string;
    readonly modRevision: number;
    readonly digest: number;
    readonly keys: number;
  } | null;
  readonly witness?: Witness | undefined;
}

/** It holds neither values nor a list of all keys. The cluster's history has those. */
export interface Operation extends Writes {
  readonly id: string;
  readonly intent: Intent;
  readonly startedAt: number;
  /** The revision of the first preview. A later write of another client is a conflict. */
  readonly revision: number;
  readonly writes: number;
  /** The number of keys that it has changed. A renamed key counts once. */
  readonly keys: number;
  /** The number of keys that its latest plan has yet to change. */
  readonly remaining: number;
  /** Whether more keys follow those of its latest plan. `remaining` counts them as one. */
  readonly isPartial?: boolean;
  /** The number of keys that its latest plan skips. */
  readonly skipped: number;
  /** The first few of them. */
  readonly skippedKeys?: readonly string[];
  /** The witness of the newest transaction. */
  readonly witness?: Witness | undefined;
  readonly unconfirmed: readonly Unconfirmed[];
}

/** Recent operations, newest first. */
export interface Journal {
  read(): readonly Operation[];
  write(operations: readonly Operation[]): void;
}

const MAX_OPERATIONS = 100;

export const newId = (): string => crypto.getRandomValues(new BigUint64Array(1))[0]!.toString(36);

/** The journal has the operation only once it sends its first write. */
export function newOperation(intent: Intent, revision: number, startedAt: number): Operation {
  const counts = { writes: 0, digest: 0, keys: 0, remaining: 0, skipped: 0 };
  const lists = { prefixes: prefixesOf(intent), transactions: [], unconfirmed: [] };
  return { id: newId(), intent, revision, startedAt, ...counts, ...lists };
}

/** No prefix of the result contains another. */
function prefixesOf(intent: Intent): readonly string[] {
  if (intent.kind === "undo") return intent.subject.prefixes;
  if ("prefix" in intent) return [intent.prefix];
  if (!("target" in intent) || intent.target.startsWith(intent.source)) return [intent.source];
  return intent.source.startsWith(intent.target) ? [intent.target] : [intent.source, intent.target];
}

export const find = (journal: Journal, id: string | undefined): Operation | undefined =>
  journal.read().find((one) => one.id === id);

/** Returns the journal's record, which a lost response or another tab may have changed. */
export const latest = (journal: Journal, operation: Operation): Operation =>
  find(journal, operation.id) ?? operation;

/** Stores the changed record, or removes it if the operation has certainly written nothing. */
export function update(
  journal: Journal,
  operation: Operation,
  change: (current: Operation) => Partial<Operation>,
): void {
  const current = latest(journal, operation);
  const next = { ...current, ...change(current) };
  const others = journal.read().filter(({ id }) => id !== next.id);
  const all = next.transactions.length + next.unconfirmed.length > 0 ? [next, ...others] : others;
  journal.write(all.sort((a, b) => b.startedAt - a.startedAt).slice(0, MAX_OPERATIONS));
}

/** Returns how the operation moves keys, if it does. */
export function moveOf({ intent }: Operation): Move | undefined {
  if (intent.kind === "rename") return { source: intent.source, target: intent.target };
  if (intent.kind !== "undo" || !intent.subjectMove) return undefined;
  return { source: intent.subjectMove.target, target: intent.subjectMove.source };
}

export const isAtomicDeletion = (intent: Intent): boolean =>
  intent.kind === "delete" && intent.isPrefix && intent.isStepwise !== true;

/**
 * Returns the operation that undoes `operation`, if one has been started. Restoring all keys of a
 * deletion under Recently deleted also undoes it.
 */
export function undoOf(journal: Journal, operation: Operation): Operation | undefined {
  const { id, keys, prefixes, startedAt, transactions } = operation;
  const undo = journal.read().find(({ intent }) => "of" in intent && intent.of === id);
  if (undo !== undefined || operation.intent.kind !== "delete") return undo;
  const source = prefixes[0]!;
  const restores = journal
    .read()
    .filter(
      ({ intent, ...restore }) =>
        intent.kind === "undelete" &&
        restore.startedAt >= startedAt &&
        transactions.includes(intent.deletedAt) &&
        (source.startsWith(intent.prefix) || intent.prefix.startsWith(source)),
    );
  const covered = restores.reduce((sum, one) => sum + one.keys + one.remaining + one.skipped, 0);
  return covered >= keys ? restores[0] : undefined;
}

/** Returns the undo of `operation`, the undo of that undo, and so on. */
export function undosOf(journal: Journal, operation: Operation): Operation[] {
  const undo = undoOf(journal, operation);
  return undo === undefined ? [] : [undo, ...undosOf(journal, undo)];
}

/** @param title - describes the operation. */
export function undoIntent(operation: Operation, title: string): Intent {
  const { id: of, intent, prefixes, transactions, writes, digest } = operation;
  // Unlike an undo, this needs no list of all writes, so its size is not limited.
  if (isAtomicDeletion(intent))
    return { kind: "undelete", prefix: prefixes[0]!, deletedAt: transactions[0]!, of };
  const subject = { prefixes, transactions, writes, digest };
  return { kind: "undo", title, of, subject, subjectMove: moveOf(operation) };
}

/** Describes operations and their results. */

import { formatCount, formatNumber } from "../../../text/format.ts";
import type { Intent, Operation } from "./journal.ts";

export function titleOf(intent: Intent): string {
  switch (intent.kind) {
    case "rename":
      return `Rename ${intent.source} to ${intent.target}`;
    case "copy":
      return `Copy ${intent.source} to ${intent.target}`;
    case "delete":
      return `Delete ${intent.source}`;
    case "import":
      return `Import ${intent.fileName}`;
    case "restore":
      return `Restore ${intent.source || "all keys"} to revision ${intent.revision}`;
    case "undelete":
      return `Undo the deletion at revision ${intent.deletedAt}`;
    case "undo": {
      const [, verb, subject] = /^(Undo|Redo)(.*)$/s.exec(intent.title) ?? [];
      if (verb === undefined) return `Undo: ${intent.title}`;
      return `${verb === "Undo" ? "Redo" : "Undo"}${subject}`;
    }
  }
}

export const isRedo = (intent: Intent): boolean => titleOf(intent).startsWith("Redo");

/** Names the action that reverses an operation. */
export const reversalOf = (intent: Intent) =>
  titleOf(intent).startsWith("Undo") ? "Redo" : "Undo";

/** @param undos - the result of `undosOf`. */
export function stateOf(operation: Operation, undos: readonly Operation[]): string {
  const last = undos.at(-1);
  if (last === undefined) return operation.remaining > 0 ? "Unfinished" : "Finished";
  const isReverted = undos.length % 2 === 1;
  if (last.remaining + last.skipped > 0) return isReverted ? "Partly undone" : "Partly redone";
  return isReverted ? "Undone" : "Redone";
}

/** The count of an import omits unchanged keys, and that of a restore includes deleted keys. */
const VERBS = {
  rename: "Renamed",
  copy: "Copied",
  delete: "Deleted",
  import: "Changed",
  restore: "Changed",
  undelete: "Restored",
  undo: "Reverted",
} as const;

/** Returns, for example, "Renamed 128 of 199 keys, and skipped 1 (a/b)". */
export function resultOf(operation: Operation): string {
  const { intent, keys, remaining, skipped, unconfirmed, isPartial } = operation;
  if (keys === 0 && unconfirmed.length > 0) return "No change is confirmed yet";
  const total = `${isPartial ? "at least " : ""}${formatCount(keys + remaining, "key")}`;
  const count = remaining > 0 ? `${formatNumber(keys)} of ${total}` : total;
  const { skippedKeys: named = [] } = operation;
  const names =
    named.length > 0 ? ` (${named.join(", ")}${skipped > named.length ? ", …" : ""})` : "";
  const rest = skipped > 0 ? `, and skipped ${formatNumber(skipped)}${names}` : "";
  const doubt = remaining > 0 && unconfirmed.length > 0 ? ". A request is still unconfirmed" : "";
  return `${isRedo(intent) ? "Changed" : VERBS[intent.kind]} ${count}${rest}${doubt}`;
}

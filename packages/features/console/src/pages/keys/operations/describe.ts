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
    case "undo":
      return `Undo: ${intent.title}`;
  }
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

/** Returns, for example, "Renamed 128 of 199 keys, and skipped 1". */
export function resultOf(operation: Operation): string {
  const { intent, keys, remaining, skipped, unconfirmed, isPartial } = operation;
  if (keys === 0 && unconfirmed.length > 0) return "No change is confirmed yet";
  const total = `${isPartial ? "at least " : ""}${formatCount(keys + remaining, "key")}`;
  const count = remaining > 0 ? `${formatNumber(keys)} of ${total}` : total;
  const rest = skipped > 0 ? `, and skipped ${formatNumber(skipped)}` : "";
  const doubt = remaining > 0 && unconfirmed.length > 0 ? ". A request is still unconfirmed" : "";
  return `${VERBS[intent.kind]} ${count}${rest}${doubt}`;
}

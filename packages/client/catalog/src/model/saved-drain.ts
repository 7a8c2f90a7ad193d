/**
 * A drain is a field of the definition, so it is deleted with the definition's lease. A copy without
 * a lease lets the same owner restore it.
 */

import { type Definition, type Drain, readDrain } from "./definition.ts";
import { Fields, unlessZero } from "./fields.ts";

export interface SavedDrain {
  readonly owner: string;
  readonly drain: Drain;
  /** The node whose agent is the owner. Absent if the owner is an application. */
  readonly node?: string;
  /** When a member noticed that an application's instance is missing. */
  readonly absentSinceMs?: number;
}

/** Returns null if the definition has no drain or no owner. */
export function encodeSavedDrain({ owner, drain, node, isCheckedByAgent }: Definition) {
  if (owner === undefined || drain === null) return null;
  const saved: SavedDrain = { owner, drain, ...(isCheckedByAgent && { node }) };
  return JSON.stringify(saved);
}

export function decodeSavedDrain(text: string): SavedDrain {
  const fields = new Fields(JSON.parse(text), "");
  return {
    owner: fields.text("owner"),
    drain: readDrain(fields.get("drain")),
    ...unlessZero({
      node: fields.text("node", ""),
      absentSinceMs: fields.time("absentSinceMs", 0),
    }),
  };
}

/** Values derived from the backup status of the members. */

import { formatDuration, formatNumber } from "../../text/format.ts";
import type { Tone } from "../../ui/badge.tsx";
import type { Chain, Member, Status } from "./types.ts";

export interface Summary {
  readonly title: string;
  readonly tone: Tone;
  readonly hint: string;
}

export const nameOf = ({ id, name }: Member): string => name || id;

export const isDamaged = ({ errors }: Status): boolean => "damage" in errors;

export const isFailing = ({ healthy, errors }: Status): boolean =>
  !healthy || Object.keys(errors).length > 0;

/** A snapshot or a verification can delay the segments without any fault. */
export const isDelayed = ({ delay, activity }: Status): boolean =>
  delay !== undefined && activity === null;

/** Returns why a member is failing. A stall is reported only if no error explains it. */
export function failuresOf({ backup }: Member): [operation: string, message: string][] {
  if (backup === null) return [];
  const errors = Object.entries(backup.errors);
  if (backup.healthy || "segment" in backup.errors || "full" in backup.errors) return errors;
  // A member of an earlier release reports no reason.
  return [["stall", backup.stall ?? "the destination or the leader does not respond"], ...errors];
}

/** Returns the status of the writer that is furthest ahead. */
export function leadingWriter(members: readonly Member[]): Status | undefined {
  const writers = members.flatMap(({ backup }) => (backup?.role === "writer" ? [backup] : []));
  return writers.toSorted((a, b) => a.lagSeconds - b.lagSeconds)[0];
}

/** A fault of any member takes precedence, because each member may write its own archive. */
export function summarizeBackups(members: readonly Member[]): Summary {
  for (const [title, tone, isAffected] of [
    ["Damaged", "danger", isDamaged],
    ["Failing", "danger", isFailing],
    ["Delayed", "warning", isDelayed],
  ] as const) {
    const names = members.filter(({ backup }) => backup && isAffected(backup)).map(nameOf);
    if (names.length > 0) return { title, tone, hint: `On ${names.join(", ")}` };
  }
  const writer = leadingWriter(members);
  if (writer === undefined)
    return { title: "No writer", tone: "warning", hint: "Nothing is being archived" };
  if (writer.archived === null)
    return { title: "Starting", tone: "accent", hint: "Nothing is archived yet" };
  const hint =
    writer.lagSeconds > 0
      ? `${formatDuration(1000 * Math.ceil(writer.lagSeconds))} behind`
      : `Up to revision ${formatNumber(writer.archived.revision)}`;
  return { title: "OK", tone: "success", hint };
}

/** Extends the chain's last range to the point that its writer has archived since the listing. */
export function withProgress(chain: Chain, members: readonly Member[]): Chain {
  const writer = members.find(({ backup }) => backup?.chain === chain.name)?.backup;
  const last = chain.ranges.at(-1);
  if (!writer?.archived || !last || isDamaged(writer) || chain.problems.length > 0) return chain;
  const to = writer.archived;
  if (to.index <= last.to.index) return chain;
  return { ...chain, currentAt: to.time, ranges: chain.ranges.with(-1, { ...last, to }) };
}

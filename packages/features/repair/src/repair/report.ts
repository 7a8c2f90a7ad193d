/** The text of a repair's findings and plan. */

import { shellWord } from "@kvorum/base";
import { count } from "@kvorum/command-kit";
import type { Examination, StoppedFiles } from "@kvorum/offline";
import { memberIdText } from "@kvorum/store";
import { explainGoErrors } from "../go/messages.ts";
import { CONFIG_FILE_STEP } from "../recover/advice.ts";
import type { Preview } from "../sources/preview.ts";
import { mayLoseWrites, type Proved, type Source } from "../sources/source.ts";
import { isGoFormat, type OutputFormat, stepsForGo } from "./output-format.ts";
import { replacementSteps } from "./plan.ts";

const MAX_LISTED = 10;
const MAX_SUMMARIZED = 4;
const INTACT_LOG = "The log is intact";

export const RISKS: readonly string[] = [
  "The member gets a new ID and becomes the only member. Its revision is raised, so watchers must read again.",
  "If writes are lost, revoked permissions and former lock holders can return.",
  "The original directory, and the data of any other member, must never be started again.",
];

export const ONLY_ONE =
  "Compare the plans of all members, and repair only one: a second one would become a separate cluster.";

export const labeled = (label: string, lines: readonly string[]): string[] =>
  lines.map((line, i) => (i === 0 ? `${label}:` : "").padEnd(9) + line);

const shortened = (lines: readonly string[]): readonly string[] =>
  lines.length <= MAX_LISTED
    ? lines
    : [...lines.slice(0, MAX_LISTED), `and ${lines.length - MAX_LISTED} more`];

export function describeDamage({ damage, suspicion, go }: Examination): string[] {
  const none = go === null ? "none in the files that the member needs" : "no damage found";
  return [
    ...labeled("Damage", damage.length === 0 ? [none] : shortened(damage)),
    ...labeled("Suspect", suspicion === null ? [] : [suspicion]),
  ];
}

export function describeMember(found: Examination): string[] {
  const { identity, harmless, highest, conflict } = found;
  const member =
    identity === null
      ? "its IDs are lost"
      : `${memberIdText(identity.memberId)} of cluster ${memberIdText(identity.clusterId)}`;
  return [
    ...labeled("Member", [`${member}; the last known index is ${highest.index}`]),
    ...labeled("Go etcd", found.go === null ? [] : explainGoErrors(found.go)),
    ...labeled("Ignored", shortened(harmless)),
    ...labeled("Warning", conflict === null ? [] : [conflict]),
  ];
}

export function describeResult(result: Preview | null): string {
  if (result === null) return "The log is too long to count the keys in memory.";
  return `${count(result.keysCount, "key")}, from the writes up to revision ${result.revision}.`;
}

/**
 * Condenses the losses of a source that lacks revisions.
 * @param losses - all losses, of which the first one describes the end of the log.
 */
export function summarizeLosses(
  { gaps = [], uncertainKeys = [], otherLosses = [] }: Source,
  losses: readonly string[],
  result: Preview | null,
): readonly string[] {
  if (gaps.length === 0) return losses;
  const ranges = gaps.map(({ after, before }) =>
    before === Infinity ? `${after + 1} and later` : `${Math.max(1, after)} to ${before}`,
  );
  const some = (list: readonly string[]) =>
    list.slice(0, MAX_SUMMARIZED).join(", ") + (list.length > MAX_SUMMARIZED ? ", ..." : "");
  return [
    `Keys that were last written in revisions ${some(ranges)} may be missing or outdated, or may return after a deletion.${result?.inGapsCount ? ` The result has ${count(result.inGapsCount, "such key")}.` : ""}`,
    ...(uncertainKeys.length === 0
      ? []
      : [
          `The log's writes to ${count(uncertainKeys.length, "key")} cannot be verified: ${some(uncertainKeys)}`,
        ]),
    ...(losses[0]!.startsWith(INTACT_LOG) ? [] : [losses[0]!]),
    ...otherLosses,
    "The details follow.",
  ];
}

/** What to do with a Go member in whose files no damage was found. */
export function stepsIfGoFails({ identity, members, log }: Examination): string[] {
  const local = members.list.find(({ id }) => id === identity?.memberId);
  const rewrite = log.isTorn
    ? "run this command again with --rewrite. The WAL ends in a torn record, which some releases reject."
    : "run this command again with --rewrite, which plans a new directory.";
  if (local === undefined || (members.isComplete && members.list.length === 1))
    return [`If etcd still fails, ${rewrite}`];
  const [remove, ...rest] = replacementSteps({ local, members, isGo: true });
  return [
    `If etcd still fails, as with "tocommit is out of range", and the other members have a quorum, replace this member. ${remove}`,
    ...rest,
    `If they have no quorum, start every member that can start. Only if none can, ${rewrite}`,
  ];
}

export function describePlan({ summary, index, reach }: Source): string {
  return reach.index === index
    ? `${summary}.`
    : `${summary}, and apply the log up to index ${reach.index}.`;
}

export function describeProof({ index, revision }: Proved): string {
  const end =
    index === null
      ? `revision ${revision}, whose index is unknown`
      : `index ${index}${revision === null ? "" : `, revision ${revision}`}`;
  return `The keys are proved complete up to ${end}. Any later write is possibly lost.`;
}

export function describeLosses(found: Examination, source: Source): string[] {
  const { highest, identity, log } = found;
  const { reach, losses } = source;
  const lostCount = highest.index - reach.index;
  const isComplete = !mayLoseWrites(found, source);
  let tail = `Any writes after index ${reach.index}. None is known, but the damage may hide some.`;
  if (lostCount > 0)
    tail = `All writes after index ${reach.index}: ${count(lostCount, "log record")} or more.`;
  else if (isComplete)
    tail = `${losses.length === 0 ? "No known write. " : ""}${INTACT_LOG}, and ends at index ${log.highest.index}.`;
  const auth =
    "Later changes to authentication. If there is a sign that they enabled it, --apply requires --disable-auth.";
  return [
    tail,
    ...(isComplete ? [] : [auth]),
    ...losses,
    ...(identity === null ? ["The cluster ID, which is replaced with a new one."] : []),
  ];
}

export function stepsAfterRepair(files: StoppedFiles, out: string, format: OutputFormat): string[] {
  const wal = files.hasSeparateWal
    ? " Omit --wal-dir, because the new WAL is inside that directory."
    : "";
  if (isGoFormat(format)) return stepsForGo(format, out, wal);
  return [
    `Start the member with its usual flags and --data-dir ${shellWord(out)}.${wal}`,
    "Take a backup. Add any other members with --join and empty directories.",
    CONFIG_FILE_STEP,
  ];
}

/** Names the writes that a Go member's database may have had after the result's revision. */
export function laterRevisions(
  { go }: Examination,
  source: Source,
  result: Preview | null,
): string[] {
  if (result === null || source.kind === "readable-records") return [];
  const last = go?.database?.newest.lastRevision ?? 0;
  if (last > result.revision)
    return [
      `The writes after revision ${result.revision}. The database has traces of revision ${last}.`,
    ];
  return source.isEndUnchecked
    ? [
        `Any writes after revision ${result.revision}. The WAL ends too early to show that there were none.`,
      ]
    : [];
}

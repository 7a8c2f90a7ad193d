/** The text of a repair's findings and plan. */

import { shellWord } from "@kvorum/base";
import { count } from "@kvorum/command-kit";
import type { Examination, StoppedFiles } from "@kvorum/offline";
import { memberIdText } from "@kvorum/store";
import { explainGoErrors } from "../go/messages.ts";
import { CONFIG_FILE_STEP } from "../recover/advice.ts";
import { mayLoseWrites, type Proved, type Source } from "../sources/source.ts";
import { isGoFormat, type OutputFormat, stepsForGo } from "./output-format.ts";

const MAX_LISTED = 10;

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

export function describeFindings(found: Examination): string[] {
  const { identity, damage, harmless, highest, suspicion } = found;
  const member =
    identity === null
      ? "its IDs are lost"
      : `${memberIdText(identity.memberId)} of cluster ${memberIdText(identity.clusterId)}`;
  return [
    ...labeled("Member", [`${member}; the last known index is ${highest.index}`]),
    ...labeled(
      "Damage",
      damage.length === 0 ? ["none in the files that the member needs"] : shortened(damage),
    ),
    ...labeled("Go etcd", found.go === null ? [] : explainGoErrors(found.go)),
    ...labeled("Suspect", suspicion === null ? [] : [suspicion]),
    ...labeled("Ignored", shortened(harmless)),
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
    tail = `${losses.length === 0 ? "No known write. " : ""}The log is intact, and ends at index ${log.highest.index}.`;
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

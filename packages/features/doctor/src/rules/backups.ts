/** The rule about continuous backup. */

import type { Values } from "../evidence/evidence.ts";
import { increase, type Rule, reached } from "./rule.ts";
import { shellWord, timeText } from "./text.ts";

const MAX_LAG_SECONDS = 300;
const MAX_OVERDUE_SECONDS = 3600;
/** Twice the default --backup-verify-interval. */
const MAX_UNVERIFIED_SECONDS = 48 * 3600;

export const backups: Rule = {
  id: "backups",
  title: "Backups",
  run(evidence, report) {
    const members = reached(evidence).filter(
      ({ after }) => after["backupLagSeconds"] !== undefined,
    );
    if (members.length === 0) {
      report.skip("no member has --backup-url, or backup-url in its configuration file");
      return;
    }
    report.examined();
    for (const member of members) {
      const finding = findingOf(member.name, member.after, increase(member, "backupFailures"));
      if (finding === null) continue;
      const commands = [`kvorum backup status --endpoints=${shellWord(member.endpoint)}`];
      report.find({ ...finding, commands });
    }
    // A shared destination is verified only by the member that writes to it.
    const verified = Math.max(...members.map(({ after }) => after["backupVerifiedSeconds"] ?? 0));
    const started = Math.min(...members.map(({ after }) => after["startSeconds"] ?? 0));
    const age = evidence.nowMs / 1000 - (verified || started);
    if (age <= MAX_UNVERIFIED_SECONDS) return;
    report.find({
      severity: "warning",
      summary: "The backups have not been verified recently",
      evidence: `No verification has succeeded for ${timeText(age)}.`,
      cause: "Verification fails or is turned off, so a restore may not work.",
      advice: "Verify the archive now.",
      commands: ["kvorum backup verify --from BACKUP_URL"],
    });
  },
};

/** Returns the most serious problem of one member's backups. */
function findingOf(name: string, metrics: Values, failures: number) {
  const lag = metrics["backupLagSeconds"]!;
  const overdue = metrics["backupOverdueSeconds"] ?? 0;
  const advice = "Read the last error, and fix the destination.";
  if (metrics["backupDamaged"] === 1) {
    return {
      severity: "critical",
      summary: `The backup archive of ${name} is damaged`,
      evidence:
        "The member has found a missing or corrupt object, and has not stored a new full snapshot yet.",
      cause: "Objects were deleted or altered, or the archive's mount is missing.",
      advice,
    } as const;
  }
  if (lag > MAX_LAG_SECONDS || failures > 0 || metrics["backupFailing"] === 1) {
    return {
      severity: lag > 3600 ? "critical" : "warning",
      summary: `The backup of ${name} is ${lag > MAX_LAG_SECONDS ? "stale" : "failing"}`,
      evidence: `The oldest write that is not backed up is ${timeText(lag)} old, and ${failures > 0 ? `${failures} attempts failed in the window` : "an operation has failed or stalled"}.`,
      cause:
        "The destination is full or unreachable, it rejects the credentials, or verification has failed.",
      advice,
    } as const;
  }
  const hasNoFull = metrics["backupFullSeconds"] === 0;
  if (!hasNoFull && overdue <= MAX_OVERDUE_SECONDS) return null;
  return {
    severity: "warning",
    summary: `The backup of ${name} has no ${hasNoFull ? "" : "recent "}full snapshot`,
    evidence: `A full snapshot has been due for ${timeText(overdue)}.`,
    cause: "The snapshot is still being taken, or no member is writing the archive.",
    advice: "Check what the writer is doing.",
  } as const;
}

/** The rule about continuous backup. */

import { increase, type Rule, reached } from "./rule.ts";
import { shellWord, timeText } from "./text.ts";

const MAX_LAG_SECONDS = 300;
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
      report.skip("no member has --backup-url");
      return;
    }
    report.examined();
    for (const member of members) {
      const lag = member.after["backupLagSeconds"]!;
      const failures = increase(member, "backupFailures");
      if (lag <= MAX_LAG_SECONDS && failures === 0) continue;
      report.find({
        severity: lag > 3600 ? "critical" : "warning",
        summary: `The backup of ${member.name} is ${lag > MAX_LAG_SECONDS ? "stale" : "failing"}`,
        evidence: `The oldest write that is not backed up is ${timeText(lag)} old, and ${failures} attempts failed in the window.`,
        cause: "The destination is full or unreachable, or rejects the credentials.",
        advice: "Read the last error, and fix the destination.",
        commands: [`kvorum backup status --endpoints=${shellWord(member.endpoint)}`],
      });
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

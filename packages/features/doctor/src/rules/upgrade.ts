/** The check of `kvorum doctor --upgrade`: which upgrade steps of the changelog apply to a member of 0.14.0. */

import type { OlderMember, UpgradeEvidence } from "../evidence/evidence.ts";
import type { Finding, Rule } from "./rule.ts";
import { names } from "./text.ts";

interface Step extends Pick<Finding, "severity" | "summary" | "cause" | "advice"> {
  /** Returns what shows that the step applies to this member, or a falsy value. */
  readonly seen: (member: OlderMember) => string | false;
  /** A heading under "Action required" in the changelog. */
  readonly heading: string;
}

/** Lists the member's flags that match. */
function flags(member: OlderMember, pattern: RegExp): string {
  const matching = (member.flags ?? []).filter((name) => pattern.test(name));
  return matching.map((name) => `--${name}`).join(", ");
}

const STEPS: readonly Step[] = [
  {
    seen: (member) => flags(member, /^config-file$/),
    severity: "warning",
    summary: "Settings next to --config-file may start to apply",
    cause:
      "The new release applies Kvorum's own variables, such as ETCD_NICE, next to the file. It does not start if one is invalid, or if the file is empty.",
    advice: "Check the member's variables, and that the file has a setting or a comment.",
    heading: "If you use .--config-file",
  },
  {
    seen: (member) => member.usesJwt && flags(member, /^auth-token-ttl$/),
    severity: "warning",
    summary: "--auth-token-ttl will apply to JWTs",
    cause:
      "The flag had no effect on JWTs. It now sets their lifetime, unless --auth-token has ttl=.",
    advice: "Remove the flag, or check that its lifetime suits your clients.",
    heading: "If you use .--config-file",
  },
  {
    seen: (member) => member.hasV2Auth && "v2 authentication",
    severity: "warning",
    summary: "A v2 guest's recursive requests will need a wider pattern",
    cause: "The new release denies a recursive request unless the role's pattern ends in *.",
    advice: "If guests read or delete whole directories, grant them the directory followed by *.",
    heading: "If you delete ranges",
  },
  {
    seen: (member) => member.hasAuditLog && "The audit log",
    severity: "warning",
    summary: "/health will follow the audit log",
    cause:
      "In the new release, /health fails while the log rejects requests, and a full disk removes rotated files.",
    advice:
      "Use /livez for liveness probes. To keep every rotated file, set --audit-log-rotation-config-json.",
    heading: "If you use the audit log",
  },
  {
    seen: (member) => member.mixesRecipients && "--backup-age-recipient",
    severity: "critical",
    summary: "Backups have both post-quantum and classic recipients",
    cause: "The new release writes no backup for such a mix, which voids the protection.",
    advice: "Replace the classic recipients with keys from age-keygen -pq.",
    heading: "If you encrypt backups",
  },
  {
    seen: (member) => member.hasSchemas && "Schemas",
    severity: "warning",
    summary: "Schemas will be enforced as the standard says",
    cause: "The new release rejects some values and schemas that the old one accepted.",
    advice: "Run the new release's kvorum schema check, and correct what it lists.",
    heading: "If you use schemas",
  },
];

export function upgradeRule(upgrade: UpgradeEvidence): Rule {
  return {
    id: "upgrade",
    title: "Upgrade from 0.14.0",
    run(evidence, report) {
      const members = evidence.members.flatMap((member) => {
        const older = upgrade.members.find(({ endpoint }) => endpoint === member.endpoint);
        if (older === undefined) {
          report.skip(
            `${member.name}: ${member.after === null ? "no response" : "not known to run 0.14.0"}`,
          );
          return [];
        }
        if (older.flags === null) report.skip(`${member.name}: its command line is not available`);
        return [{ ...older, name: member.name }];
      });
      if (members.length === 0) return;
      report.examined();
      report.skip("configuration files, variables and clients are not visible");
      for (const { seen, heading, ...finding } of STEPS) {
        const groups = Map.groupBy(members, (member) => seen(member) || null);
        groups.delete(null);
        if (groups.size === 0) continue;
        report.find({
          ...finding,
          evidence: [...groups].map(([sign, found]) => `${sign} on ${names(found)}.`).join(" "),
          commands: [`grep -m1 -A12 '^\\*\\*${heading}' CHANGELOG.md`],
        });
      }
    },
  };
}

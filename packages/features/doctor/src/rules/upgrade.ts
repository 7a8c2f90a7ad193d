/** The check of `kvorum doctor --upgrade`: which upgrade steps of the changelog apply to a member of 0.13.0. */

import type { Evidence, OlderMember, UpgradeEvidence } from "../evidence/evidence.ts";
import type { Finding, Rule } from "./rule.ts";
import { names } from "./text.ts";

interface Step extends Pick<Finding, "severity" | "summary" | "cause" | "advice"> {
  /** Returns what shows that the step applies to this member, or a falsy value. */
  readonly seen: (
    member: OlderMember,
    upgrade: UpgradeEvidence,
    evidence: Evidence,
  ) => string | false;
  /** A heading under "Action required" in the changelog. */
  readonly heading: string;
}

/** Lists the member's flags that match. */
function flags(member: OlderMember, pattern: RegExp): string {
  const matching = (member.flags ?? []).filter(({ name }) => pattern.test(name));
  return matching.map(({ name }) => `--${name}`).join(", ");
}

const hasTls = ({ flags }: OlderMember, urlFlags: RegExp): boolean =>
  flags?.some(({ name, hasTlsUrl }) => hasTlsUrl && urlFlags.test(name)) === true;

const feature = (name: string) => (member: OlderMember) =>
  member.features.includes(name) && `The ${name} feature`;

const STEPS: readonly Step[] = [
  {
    seen: (member, _upgrade, { memberList }) =>
      memberList?.length !== 1 && flags(member, /^force-new-cluster$/),
    severity: "critical",
    summary: "A member still has --force-new-cluster",
    cause:
      "At each startup, the flag removes the other members. The new release exits at the second one.",
    advice: "Remove the flag before the member restarts.",
    heading: "Before every upgrade",
  },
  {
    seen: (member) => flags(member, /^config-file$/),
    severity: "warning",
    summary: "A configuration file may have ignored settings",
    cause:
      "Doctor cannot read the file. The new release does not start if it would ignore a protection or one of Kvorum's own settings.",
    advice: "Search the member's log for warnings about ignored settings, and correct them.",
    heading: "Before every upgrade",
  },
  {
    seen: (member) => flags(member, /^config-file$/) && flags(member, /^(?!config-file$)/),
    severity: "warning",
    summary: "Flags besides --config-file are ignored",
    cause:
      "The new release applies Kvorum's own flags. It does not start if the file has another value, or if it would ignore a protection.",
    advice: "Move these flags into the file, or remove them.",
    heading: "Before every upgrade",
  },
  {
    seen: (member) =>
      [
        hasTls(member, /^listen-(client|client-http|metrics|consul)-urls$/) ||
          flags(member, /^client-(cert-auth|crl-file|cert-allowed-hostname)$/),
        hasTls(member, /^listen-peer-urls$/) ||
          flags(member, /^peer-(client-cert-auth|crl-file|cert-allowed-(cn|hostname))$/),
      ]
        .filter((found) => found !== true && found !== "")
        .join(", "),
    severity: "warning",
    summary: "A port may check certificates without using TLS",
    cause:
      "The command line has no https URL for that port. If no variable sets one, the new release does not start.",
    advice: "Listen on an https URL, or remove these flags.",
    heading: "Before every upgrade",
  },
  {
    seen: (member) => flags(member, /-crl-file$/),
    severity: "warning",
    summary: "A member uses a revocation list",
    cause: "The new release does not start if the entries of any list in the file are unreadable.",
    advice: "Run the new release's kvorum cert check on the member's host.",
    heading: "If you use a CRL",
  },
  {
    seen: (member, _upgrade, { memberList }) => memberList?.length === 1 && flags(member, /^join$/),
    severity: "warning",
    summary: "A cluster of one has --join",
    cause:
      "The new release exits if the member never had a peer, and one of those URLs belongs to another cluster.",
    advice: "Remove the URLs of other clusters from --join.",
    heading: "If you use .--join",
  },
  {
    seen: (_member, { isAuthEnabled }) => isAuthEnabled === true && "Authentication",
    severity: "warning",
    summary: "Revocations and new passwords will stop open watches",
    cause: "The new release checks a watch's permission and password again after every change.",
    advice: "Check that each watcher still has its permission.",
    heading: "If you use authentication",
  },
  {
    seen: (member) => flags(member, /^audit-mode$/) === "" && feature("audit")(member),
    severity: "warning",
    summary: "The audit log will default to strict mode",
    cause: "The new release rejects requests while it cannot write the log, unless a mode is set.",
    advice: "To keep serving in that case, set --audit-mode=drop.",
    heading: "If you monitor the cluster",
  },
  {
    seen: (member) => feature("backup")(member) || (member.hasV2Data && "v2 data"),
    severity: "warning",
    summary: "Restores have changed",
    cause:
      "Snapshots now contain v2 data, and a restore by time fails if the members' clocks disagree.",
    advice: "Check your restore procedure and scripts against the new release.",
    heading: "If you restore",
  },
  {
    seen: feature("catalog"),
    severity: "warning",
    summary: "Some registrations will be rejected",
    cause:
      "The new release rejects wildcard addresses, foreign fields in heartbeats, and credentials that a role cannot store privately.",
    advice:
      "Run the old release's kvorum service list, and resolve its warnings. Upgrade members before agents.",
    heading: "If you use service discovery",
  },
];

export function upgradeRule(upgrade: UpgradeEvidence): Rule {
  return {
    id: "upgrade",
    title: "Upgrade from 0.13.0",
    run(evidence, report) {
      const members = evidence.members.flatMap((member) => {
        const older = upgrade.members.find(({ endpoint }) => endpoint === member.endpoint);
        if (older === undefined) {
          report.skip(
            `${member.name}: ${member.after === null ? "no response" : "not known to run 0.13.0"}`,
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
        const groups = Map.groupBy(members, (member) => seen(member, upgrade, evidence) || null);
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

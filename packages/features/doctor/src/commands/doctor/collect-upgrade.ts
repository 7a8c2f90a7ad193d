/** Collects the additional evidence for `kvorum doctor --upgrade`. */

import type { OlderMember, UpgradeEvidence } from "../../evidence/evidence.ts";
import type { MemberProbe } from "./member-probe.ts";

export async function collectUpgrade(probes: readonly MemberProbe[]): Promise<UpgradeEvidence> {
  // 0.14.0 added the first metric, and the next release added the second.
  const older = probes.filter(
    ({ metricsPage }) =>
      /^kvorum_diverged_store /m.test(metricsPage ?? "") &&
      !/^kvorum_release\{/m.test(metricsPage!),
  );
  return { members: await Promise.all(older.map(describe)) };
}

/** Flag values can be secret, so the evidence has only conclusions from them. */
async function describe(probe: MemberProbe): Promise<OlderMember> {
  const { endpoint, metricsPage, commandLine } = probe;
  const flags = flagsOf(commandLine ?? []);
  const valuesOf = (wanted: string): string[] =>
    flags.filter(({ name }) => name === wanted).map(({ value }) => value);
  const recipients = valuesOf("backup-age-recipient").flatMap((value) => value.split(","));
  return {
    endpoint,
    flags: commandLine && flags.map(({ name }) => name),
    usesJwt: valuesOf("auth-token").some((value) => /^jwt\b(?!.*,ttl=)/.test(value)),
    mixesRecipients: new Set(recipients.map((key) => /^age1(tag)?pq1/.test(key))).size > 1,
    hasAuditLog: /^kvorum_audit_/m.test(metricsPage!),
    hasSchemas: /^kvorum_schemas [1-9]/m.test(metricsPage!),
    hasV2Auth: await probe.hasV2Auth(),
  };
}

/** Returns the flags that are set. */
function flagsOf(commandLine: readonly string[]): { name: string; value: string }[] {
  return commandLine.flatMap((word, index) => {
    const [, name, value = commandLine[index + 1] ?? ""] =
      /^--?([a-z][\w-]*)(?:=(.*))?$/.exec(word) ?? [];
    if (name === undefined || value === "false" || word.endsWith("=")) return [];
    return [{ name, value }];
  });
}

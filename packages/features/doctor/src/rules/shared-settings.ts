/** Finds members whose security, audit or backup settings differ. */

import type { Evidence } from "../evidence/evidence.ts";
import { groupBy, type Report, reached } from "./rule.ts";
import { groupsText } from "./text.ts";

const CAUSES: Record<string, string> = {
  audit: "What the audit log records depends on which member serves a request.",
  backup: "The members do not all keep the same backups, so a failure can interrupt or lose them.",
};

export function findDifferentSettings(evidence: Evidence, report: Report): void {
  const members = reached(evidence);
  if (members.length < 2) return;
  for (const { name, settings } of members) {
    if (settings !== undefined) continue;
    report.skip(`${name}: security, audit and backup settings are not available`);
  }
  for (const flag of new Set(members.flatMap(({ settings }) => Object.keys(settings ?? {})))) {
    const values = groupBy(members, ({ settings }) => settings?.[flag]);
    if (values.size < 2) continue;
    report.find({
      severity: "warning",
      summary: `--${flag} differs between the members`,
      evidence: `It is ${groupsText(values)}.`,
      cause:
        CAUSES[flag.split("-")[0]!] ?? "The cluster is only as secure as its least strict member.",
      advice: `Restart the members with the same value, one at a time. If kvorum init wrote the cluster, run kvorum init --set ${flag}=VALUE.`,
      commands: [`etcd --${flag}=VALUE OTHER_FLAGS`],
    });
  }
}

/** Finds members that cannot enforce the cluster's revocations or schemas, and lost revocations. */

import { shellWord } from "@kvorum/base";
import type { Evidence } from "../evidence/evidence.ts";
import { type Report, reached } from "./rule.ts";

const KINDS = [
  { value: "revokedKeys", noun: "revocations", effect: "accepts revoked keys" },
  { value: "schemas", noun: "schemas", effect: "accepts values that violate a schema" },
  {
    value: "overflowSchemas",
    noun: "schemas beyond 2 MiB",
    effect: "accepts values that violate them",
  },
];

export function findUnenforced(evidence: Evidence, report: Report): void {
  const members = reached(evidence).filter(({ after }) => after["startSeconds"] !== undefined);
  for (const { value, noun, effect } of KINDS) {
    const counts = members.flatMap(({ after }) => after[value] ?? []);
    const stored = Math.max(0, ...counts);
    for (const { name, after } of stored > 0 ? members : []) {
      if (after[value] !== undefined) continue;
      report.find({
        severity: "critical",
        summary: `${name} cannot enforce ${noun}`,
        evidence: `Stored ${noun}: ${stored}. The member ${effect}.`,
        cause: "It runs Go etcd or an earlier release of Kvorum.",
        advice: "Upgrade the member. Until then, keep clients away from it.",
        commands: [],
      });
    }
  }
}

export function findUnstoredRevocations({ unstoredRevocations }: Evidence, report: Report): void {
  if (unstoredRevocations === null) report.skip("reading the revocations needs root and a quorum");
  for (const { name, path } of unstoredRevocations ?? []) {
    report.find({
      severity: "critical",
      summary: `A key of ${name} is revoked only in the cluster's folder`,
      evidence: `The cluster lacks the revocation in ${path}, so it accepts that key.`,
      cause:
        "The cluster was restored to an earlier time, the revocation was interrupted, or the role kvorum-revocations was changed.",
      advice: "Revoke the key again.",
      commands: [`kvorum cert revoke ${shellWord(path)}`],
    });
  }
}

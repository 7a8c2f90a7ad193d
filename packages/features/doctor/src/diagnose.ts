/** Runs all rules. docs/spec/doctor.md lists their thresholds. */

import type { Evidence } from "./evidence/evidence.ts";
import { availability, certificates } from "./rules/availability.ts";
import { backups } from "./rules/backups.ts";
import { dominantCaller } from "./rules/callers.ts";
import { features } from "./rules/features.ts";
import { withFileKeys } from "./rules/file-keys.ts";
import { cpu, network, slowDisk } from "./rules/latency.ts";
import { memory, storms, watchers } from "./rules/load.ts";
import { consistency, identity, membership, settings } from "./rules/membership.ts";
import { type MigrationPlan, migrationPlan, migrationRules } from "./rules/migration.ts";
import { queues } from "./rules/queues.ts";
import { type Finding, type Rule, reached } from "./rules/rule.ts";
import { compaction, fragmentation, runawayWriter, space } from "./rules/space.ts";
import { upgradeRule } from "./rules/upgrade.ts";

const RULES: readonly Rule[] = [
  slowDisk,
  space,
  compaction,
  runawayWriter,
  fragmentation,
  availability,
  network,
  cpu,
  certificates,
  identity,
  membership,
  memory,
  watchers,
  storms,
  queues,
  dominantCaller,
  consistency,
  features,
  backups,
  settings,
];

export interface CheckResult {
  readonly id: string;
  readonly title: string;
  readonly status: "ok" | "warning" | "critical" | "not checked";
  /** The parts of the check that had no evidence. */
  readonly skipped: readonly string[];
}

export interface Diagnosis {
  readonly status: "ok" | "warning" | "critical" | "unreachable";
  /** Critical findings come first. */
  readonly findings: readonly Finding[];
  readonly checks: readonly CheckResult[];
  /** Only with --migration. */
  readonly plan?: MigrationPlan;
}

/** The rules that need no observation window, and whose findings concern the cluster's health. */
export const STATUS_RULES: readonly Rule[] = [
  availability,
  certificates,
  identity,
  space,
  consistency,
  features,
  backups,
];

export function diagnose(evidence: Evidence, chosen = RULES): Diagnosis {
  const findings: Finding[] = [];
  const { migration, upgrade } = evidence;
  const rules = [
    ...(upgrade === undefined ? [] : [upgradeRule(upgrade)]),
    ...(migration === undefined
      ? chosen
      : [...migrationRules(migration), availability, space, consistency]),
  ];
  const plan = migration && migrationPlan(evidence, migration);
  const checks = rules.map(({ id, title, run }): CheckResult => {
    const found: Finding[] = [];
    const skipped: string[] = [];
    let isExamined = false;
    run(evidence, {
      find: (finding) => found.push(withFileKeys({ check: id, ...finding })),
      skip: (reason) => skipped.push(reason),
      examined: () => {
        isExamined = true;
      },
    });
    findings.push(...found);
    return { id, title, status: worst(found) ?? (isExamined ? "ok" : "not checked"), skipped };
  });
  findings.sort((a, b) => rank(a) - rank(b));
  const isUnreachable = evidence.members.length > 0 && reached(evidence).length === 0;
  return {
    status: isUnreachable ? "unreachable" : (worst(findings) ?? "ok"),
    findings,
    checks,
    ...(plan && { plan }),
  };
}

/** An unusable certificate comes first, because it also makes members appear to be down. */
function rank({ severity, check }: Finding): number {
  if (severity !== "critical") return 2;
  return check === certificates.id ? 0 : 1;
}

function worst(findings: readonly Finding[]): Finding["severity"] | undefined {
  return (
    findings.find(({ severity }) => severity === "critical")?.severity ?? findings[0]?.severity
  );
}

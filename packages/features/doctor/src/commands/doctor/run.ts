/** `kvorum doctor` */

import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { KVORUM_VERSION } from "@kvorum/base";
import { badArguments, CommandError, ExitCode, errnoText } from "@kvorum/command-kit";
import { type Block, defineRun, jsonText, type Session } from "@kvorum/feature-kit/command";
import { type Diagnosis, diagnose } from "../../diagnose.ts";
import type { Evidence } from "../../evidence/evidence.ts";
import { withoutKeys } from "../../evidence/write-sample.ts";
import { type ClusterEvidence, collect } from "./collect.ts";
import { denialsText } from "./denials.ts";

const EXIT_CODES = { ok: 0, warning: 1, critical: 2, unreachable: 3 } as const;

export const run = defineRun(async (session) => {
  const { flags } = session;
  checkFlags(session);
  await session.connection();
  const path = flags.string("data-dir");
  // Loaded lazily, because it needs the storage engine.
  const dataDirectory =
    path === ""
      ? null
      : await (await import("./data-directory.ts")).examineDataDirectory(
          path,
          flags.string("wal-dir"),
        );
  const isOffline =
    path !== "" && !flags.isChanged("endpoints") && !flags.isChanged("discovery-srv");
  if (isOffline && dataDirectory?.problem?.kind === "unreadable") {
    throw new CommandError(
      EXIT_CODES.unreachable,
      `cannot examine ${path}: ${dataDirectory.problem.message}`,
    );
  }
  const collected = isOffline
    ? { evidence: noCluster(), metrics: {}, denials: [] }
    : await collect(session);
  const evidence: Evidence = {
    ...collected.evidence,
    tolerance: flags.counter("tolerance"),
    memoryLimitBytes: flags.counter("memory-limit") || null,
    dataDirectory,
  };
  const diagnosis = diagnose(evidence);
  const { denials } = collected;
  session.print({ ...diagnosis, denials }, reportBlocks(evidence, diagnosis, denialsText(denials)));
  if (flags.string("bundle") !== "") saveBundle(session, withoutKeys(evidence), collected.metrics);
  return EXIT_CODES[diagnosis.status];
});

function checkFlags({ flags }: Session): void {
  if (flags.durationMs("window") < 1000) throw badArguments("--window must be at least 1s");
  if (flags.counter("tolerance") < 1) throw badArguments("--tolerance must be at least 1");
  if (flags.counter("memory-limit") < 0) throw badArguments("--memory-limit must not be negative");
  if (flags.string("wal-dir") !== "" && flags.string("data-dir") === "")
    throw badArguments("--wal-dir requires --data-dir");
  if (flags.bool("migration") && flags.string("data-dir") !== "")
    throw badArguments(
      "--migration examines a running cluster and cannot be combined with --data-dir",
    );
  if (flags.isChanged("dir") && !existsSync(join(flags.string("dir"), "cluster.json")))
    throw badArguments("--dir must be the directory that kvorum init wrote");
  const bundle = flags.string("bundle");
  if (bundle !== "" && existsSync(bundle)) throw badArguments(`--bundle: ${bundle} already exists`);
}

function noCluster(): ClusterEvidence {
  return {
    nowMs: Date.now(),
    windowSeconds: 0,
    members: [],
    memberList: null,
    alarms: null,
    writes: "no endpoints were given",
    certificates: [],
  };
}

function saveBundle(session: Session, evidence: Evidence, metrics: object): void {
  const path = session.flags.string("bundle");
  const bundle = {
    kvorumVersion: KVORUM_VERSION,
    diagnosis: diagnose(evidence),
    evidence,
    metrics,
  };
  try {
    writeFileSync(path, jsonText(bundle), { flag: "wx", mode: 0o600 });
  } catch (error) {
    throw new CommandError(ExitCode.IO, `cannot write ${path}: ${errnoText(error)}`, error);
  }
  session.note(`Saved the evidence to ${path}`);
}

function reportBlocks(
  { members, dataDirectory }: Evidence,
  { status, checks, findings, plan }: Diagnosis,
  notes: readonly string[],
): Block[] {
  const hasCluster = members.some(({ after }) => after !== null);
  const rows = checks
    .filter((check) => hasCluster || check.status !== "not checked")
    .map((check) => [check.title, check.status, hasCluster ? check.skipped.join("; ") : ""]);
  const responding = members.filter(({ after }) => after !== null).length;
  const count = (severity: string) =>
    findings.filter((finding) => finding.severity === severity).length;
  const found =
    findings.length === 0
      ? "No problems found"
      : `Findings: ${count("critical")} critical, ${count("warning")} warning`;
  return [
    ...(dataDirectory?.memberId
      ? [
          `${dataDirectory.path}: member ${dataDirectory.memberId} of cluster ${dataDirectory.clusterId}`,
          "",
        ]
      : []),
    ...(status === "unreachable"
      ? []
      : [{ header: ["check", "result", "missing evidence"], rows }, ""]),
    ...findings.flatMap(({ severity, summary, evidence, cause, advice, commands }) => [
      `${severity.toUpperCase()}: ${summary}`,
      `  Evidence: ${evidence}`,
      `  Cause:    ${cause}`,
      `  Fix:      ${advice}`,
      ...commands.map((command) => `              ${command}`),
      "",
    ]),
    ...notes,
    ...(plan === undefined
      ? []
      : [`Memory:   ${plan.memory}`, `Disk:     ${plan.disk}`, `Way back: ${plan.wayBack}`, ""]),
    members.length === 0
      ? `${found}.`
      : `${found}. ${responding} of ${members.length} members responded.`,
  ];
}

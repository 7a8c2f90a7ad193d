/** The checks of `kvorum doctor --migration`. Missing evidence about a member is a finding. */

import {
  formatSize,
  importFitsQuota,
  isNewerVersion,
  missingGoFixes,
  neededQuotaBytes,
  nextPatchRelease,
  parseVersion,
} from "@kvorum/base";
import type { Evidence, MigrationEvidence } from "../evidence/evidence.ts";
import { estimateImportedBytes } from "../evidence/store-size.ts";
import { groupBy, type Reached, type Report, type Rule, reached } from "./rule.ts";
import { clusterCommand, names, shellWord } from "./text.ts";

/** Allowances that round up the figures in docs/operate/sizing.md. */
const BASE_MEMORY_BYTES = 512e6;
const KEY_MEMORY_BYTES = 300;
const REVISION_MEMORY_BYTES = 50;
const WATCHER_MEMORY_BYTES = 2000;
/** Two WAL segments. */
const DISK_RESERVE_BYTES = 128e6;

export interface MigrationPlan {
  readonly memory: string;
  readonly disk: string;
  readonly wayBack: string;
}

export function migrationRules(migration: MigrationEvidence): Rule[] {
  const rule = (id: string, title: string, check: typeof checkReleases): Rule => ({
    id,
    title,
    run: (evidence, report) => {
      if (reached(evidence).length > 0) check(evidence, migration, report);
    },
  });
  return [
    rule("releases", "Go etcd releases", checkReleases),
    rule("anonymous-calls", "Calls without a token", checkAnonymousCalls),
    rule("import-size", "Size after the import", checkSize),
    rule("v2", "v2 data", checkV2),
  ];
}

function goMembers(evidence: Evidence, { kvorumEndpoints }: MigrationEvidence): Reached[] {
  return reached(evidence).filter(({ endpoint }) => !kvorumEndpoints.includes(endpoint));
}

function reportUnknown(report: Report, summary: string, evidence: string): void {
  report.find({
    severity: "critical",
    summary,
    evidence,
    cause: "A migration cannot be considered safe without this information.",
    advice:
      "Make every member reachable, including its /metrics page. If authentication is enabled, use the root role.",
    commands: ["kvorum doctor --migration --endpoints=ALL_CLIENT_URLS --user=root"],
  });
}

function checkReleases(evidence: Evidence, migration: MigrationEvidence, report: Report): void {
  report.examined();
  const unknown = evidence.members.filter(({ version }) => parseVersion(version ?? "") === null);
  if (unknown.length > 0 || evidence.memberList === null) {
    const missing = unknown.length > 0 ? `No version from ${names(unknown)}.` : "No member list.";
    reportUnknown(report, "The releases of some members are unknown", missing);
  }
  for (const [version, members] of groupBy(goMembers(evidence, migration), (one) => one.version)) {
    const found = {
      evidence: `${version} on ${names(members)}.`,
      commands: [clusterCommand(evidence, "endpoint status --cluster -w table")],
    };
    if (isNewerVersion("3.4.0", version) || isNewerVersion(version, "3.7.0")) {
      report.find({
        ...found,
        severity: "critical",
        summary: `etcd ${version} cannot share a cluster with Kvorum`,
        cause: "Kvorum replaces members of etcd 3.4 to 3.7.",
        advice:
          "Move the cluster to one of those releases first. A snapshot of an older release can also be restored.",
      });
    }
    const fixes = missingGoFixes(version);
    const fix = fixes.find(({ needsAuth }) => !needsAuth || migration.isAuthEnabled !== false);
    if (fix === undefined) continue;
    report.find({
      ...found,
      severity: fix.needsAuth ? "critical" : "warning",
      summary: `etcd ${version} applies some entries differently from Kvorum`,
      cause: `Before ${fix.fixedIn}, etcd ${fix.effect}.`,
      advice: `Upgrade every Go member to ${fixes[0]!.fixedIn} or later before you migrate.`,
    });
  }
}

/** The first patch release of each series that requires a token for these calls, as Kvorum does. */
const TOKEN_REQUIRED_FROM = ["3.4.42", "3.5.28", "3.6.9"];

function checkAnonymousCalls(
  evidence: Evidence,
  migration: MigrationEvidence,
  report: Report,
): void {
  report.examined();
  if (migration.isAuthEnabled === false) return;
  const lenient = goMembers(evidence, migration).filter(
    ({ version }) => nextPatchRelease(version ?? "", TOKEN_REQUIRED_FROM) !== undefined,
  );
  if (lenient.length === 0) return;
  report.find({
    severity: "warning",
    summary: "Clients that renew leases or list members without a token will be denied",
    evidence: `The release of ${names(lenient)} allows these calls although authentication is enabled.`,
    cause: `Kvorum requires a token for them, as etcd does from ${TOKEN_REQUIRED_FROM.join(", ")} on. Patroni 3.0.2 then demotes its primary, and 3.2.2 does not start.`,
    advice:
      "Upgrade such clients first. Patroni 4.1.5 works. Try your other clients against a test cluster with authentication.",
    commands: [clusterCommand(evidence, "endpoint status --cluster -w table")],
  });
}

function importedBytesOf(
  { endpoint, after }: Reached,
  migration: MigrationEvidence,
): number | undefined {
  if (migration.kvorumEndpoints.includes(endpoint)) return after["dbBytes"];
  const inUseBytes = after["dbInUseBytes"];
  if (migration.liveSizes === null || inUseBytes === undefined) return undefined;
  return estimateImportedBytes(migration.liveSizes, inUseBytes);
}

function checkSize(evidence: Evidence, migration: MigrationEvidence, report: Report): void {
  report.examined();
  for (const member of reached(evidence)) {
    const importedBytes = importedBytesOf(member, migration);
    const { quotaBytes, dbBytes: sourceBytes } = member.after;
    if (importedBytes === undefined || quotaBytes === undefined || sourceBytes === undefined) {
      const missing = migration.liveSizes === null ? "keys" : "quota or the database size";
      reportUnknown(
        report,
        `The size of ${member.name} after the import is unknown`,
        `The ${missing} could not be read.`,
      );
    } else if (quotaBytes > 0 && !importFitsQuota({ sourceBytes, importedBytes, quotaBytes })) {
      report.find({
        severity: "critical",
        summary: `The quota of ${member.name} is too small for Kvorum`,
        evidence: `Its ${formatSize(sourceBytes)} take about ${formatSize(importedBytes)} in Kvorum's store, and the quota is ${formatSize(quotaBytes)}.`,
        cause:
          "Kvorum stores each value above 2 kB in whole pages, and an import must leave a tenth of the quota free.",
        advice: "Raise the quota of every member, or compact the history and check again.",
        commands: [`etcd --quota-backend-bytes=${neededQuotaBytes(importedBytes)} OTHER_FLAGS`],
      });
    }
  }
}

function checkV2(evidence: Evidence, migration: MigrationEvidence, report: Report): void {
  const withoutV2 = goMembers(evidence, migration).filter(({ version }) =>
    isNewerVersion(version ?? "", "3.5.0"),
  );
  if (migration.hasV2Data === null && withoutV2.length < reached(evidence).length) {
    report.skip("the v2 API is off; Kvorum serves any old v2 keys unless --enable-v2=false is set");
    return;
  }
  report.examined();
  if (migration.hasV2Data !== true) return;
  report.find({
    severity: withoutV2.length > 0 ? "critical" : "warning",
    summary: "The cluster has v2 data",
    evidence: `The v2 API has keys or accounts${withoutV2.length > 0 ? `, which ${names(withoutV2)} cannot store` : ""}.`,
    cause:
      "Kvorum imports v2 data, but snapshot files omit it, and it can be lost once a member runs etcd 3.6 or later.",
    advice:
      "Save a copy, and keep Go members on 3.5 or earlier. Kvorum limits v2 data to an eighth of its heap.",
    commands: [
      `curl ${shellWord(`${reached(evidence)[0]!.endpoint}/v2/keys/?recursive=true`)} > v2.json`,
    ],
  });
}

/** States what each host needs, and how to return. Undefined if no Go member responded. */
export function migrationPlan(
  evidence: Evidence,
  migration: MigrationEvidence,
): MigrationPlan | undefined {
  const members = goMembers(evidence, migration);
  const minors = members.flatMap(({ version }) => parseVersion(version ?? "")?.minor ?? []);
  if (minors.length === 0) return undefined;
  const largest = (name: string) => Math.max(...members.map(({ after }) => after[name] ?? 0));
  const storeBytes = Math.max(
    ...members.map((one) => importedBytesOf(one, migration) ?? 2 * largest("dbBytes")),
  );
  // The compact revision may be unknown, so the store's size also bounds the history.
  const revisions = largest("revision") - largest("compactRevision");
  // After a failure, the watchers of all members can move to one member.
  const watchers = members.reduce((sum, { after }) => sum + (after["watchers"] ?? 0), 0);
  const memoryBytes =
    BASE_MEMORY_BYTES +
    largest("keys") * KEY_MEMORY_BYTES +
    Math.min(storeBytes, revisions * REVISION_MEMORY_BYTES) +
    watchers * WATCHER_MEMORY_BYTES;
  return {
    memory: `Allow ${formatSize(memoryBytes)} per member, plus page cache for a store of about ${formatSize(storeBytes)}.`,
    disk: `Keep ${formatSize(storeBytes + DISK_RESERVE_BYTES)} free for the import, and another ${formatSize(2 * storeBytes + DISK_RESERVE_BYTES)} for the way back.`,
    wayBack: wayBackTo(Math.min(...minors)),
  };
}

function wayBackTo(minor: number): string {
  if (minor < 4 || minor > 7) return "Restore a snapshot that was saved before the migration.";
  const rolling = "Run `etcdutl hand-back` on one stopped member at a time.";
  if (minor === 7) return rolling;
  const afterLast =
    minor === 6
      ? "run `etcdctl downgrade enable 3.6` first"
      : `all members must be stopped together, and converted with --target-version 3.${minor}`;
  return `${rolling} Once the last member has been migrated, ${afterLast}.`;
}

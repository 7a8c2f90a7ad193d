/** Condenses doctor's evidence into what `kvorum status` shows. */

import { diagnose, STATUS_RULES } from "./diagnose.ts";
import type { CertificateEvidence, Evidence, MemberEvidence } from "./evidence/evidence.ts";
import { availability, LOGIN_DENIED } from "./rules/availability.ts";
import { reached } from "./rules/rule.ts";
import { nameOf } from "./rules/text.ts";

/** A field is null if it is unknown. */
export interface MemberSummary {
  readonly name: string;
  readonly id: string | null;
  readonly endpoint: string;
  readonly role: "leader" | "follower" | "learner" | null;
  /** `healthy`, or what is wrong. */
  readonly health: string;
  readonly release: string | null;
  /** The committed entries that the member has not applied. */
  readonly lagEntries: number | null;
  readonly dbBytes: number | null;
  readonly quotaBytes: number | null;
}

export interface Summary {
  /** `unknown` means that nothing is wrong, but that not every member could be examined. */
  readonly status: "ok" | "degraded" | "unknown";
  readonly members: readonly MemberSummary[];
  /** Null if no member reported the alarms. */
  readonly alarms: readonly { readonly alarm: string; readonly member: string }[] | null;
  /** Null if no member that responds takes backups. */
  readonly backup: { readonly lagSeconds: number; readonly fullAgeSeconds: number | null } | null;
  /** The certificate that expires first. */
  readonly certificate: {
    readonly owner: string;
    readonly role: CertificateEvidence["role"];
    readonly expiresAt: string;
    readonly remainingSeconds: number;
  } | null;
  /** The summaries of doctor's findings. A warning about the future does not make the cluster degraded. */
  readonly problems: readonly string[];
}

const HEALTHY = "healthy";

export function summarize(
  cluster: Pick<Evidence, "nowMs" | "members" | "memberList" | "alarms" | "certificates">,
): Summary {
  const evidence: Evidence = {
    ...cluster,
    windowSeconds: 0,
    tolerance: 1,
    memoryLimitBytes: null,
    writes: "writes are not sampled",
    dataDirectory: null,
  };
  const { findings } = diagnose(evidence, STATUS_RULES);
  const members = evidence.members.map((member) => memberSummary(evidence, member));
  const isProxy = evidence.members.some((member) => member.isProxy === true);
  const denied = findings.find(({ summary }) => summary.startsWith(LOGIN_DENIED));
  const isDegraded =
    evidence.members.some(({ healthFailure }) => typeof healthFailure === "string") ||
    evidence.memberList?.some(({ name }) => name === "") === true ||
    findings.some(
      (one) => one !== denied && (one.severity === "critical" || one.check === availability.id),
    );
  const isComplete =
    !isProxy && denied === undefined && members.every(({ health }) => health === HEALTHY);
  return {
    status: isDegraded ? "degraded" : isComplete ? "ok" : "unknown",
    members,
    alarms:
      evidence.alarms?.map(({ alarm, memberId }) => ({
        alarm,
        member: nameOf(evidence, memberId),
      })) ?? null,
    backup: backupOf(evidence),
    certificate: firstToExpire(evidence),
    problems: [
      ...findings.map(({ summary }) => summary),
      ...(isProxy ? ["A gRPC proxy hides the members. Set --endpoints to the members."] : []),
    ],
  };
}

function memberSummary(evidence: Evidence, member: MemberEvidence): MemberSummary {
  const { name, endpoint, after, skipped, healthFailure } = member;
  const id = member.id ?? member.expectedId;
  const isLearner =
    evidence.memberList?.find((one) => one.id === id)?.isLearner ?? after?.["isLearner"] === 1;
  const isLeader = after?.["isLeader"];
  const committed = Math.max(...reached(evidence).map((one) => one.after["committedIndex"] ?? 0));
  const applied = after?.["appliedIndex"];
  let health = healthFailure === null ? HEALTHY : `unhealthy: ${healthFailure}`;
  if (after === null) health = skipped === null ? "unreachable" : `unknown: ${skipped}`;
  return {
    name,
    id,
    endpoint,
    role: isLearner
      ? "learner"
      : isLeader === undefined
        ? null
        : isLeader === 1
          ? "leader"
          : "follower",
    health,
    release: member.release ?? null,
    lagEntries: applied === undefined ? null : Math.max(0, committed - applied),
    dbBytes: after?.["dbBytes"] ?? null,
    quotaBytes: after?.["quotaBytes"] ?? null,
  };
}

function backupOf(evidence: Evidence): Summary["backup"] {
  const valuesOf = (name: string) => reached(evidence).flatMap(({ after }) => after[name] ?? []);
  const lags = valuesOf("backupLagSeconds");
  if (lags.length === 0) return null;
  const fullSeconds = Math.max(0, ...valuesOf("backupFullSeconds"));
  return {
    lagSeconds: Math.max(...lags),
    fullAgeSeconds:
      fullSeconds === 0 ? null : Math.max(0, Math.round(evidence.nowMs / 1000 - fullSeconds)),
  };
}

function firstToExpire({ members, certificates, nowMs }: Evidence): Summary["certificate"] {
  const [first] = [...members, { name: "this client", certificates }]
    .flatMap(({ name, certificates }) => certificates.map((one) => ({ ...one, owner: name })))
    .sort((a, b) => a.notAfterMs - b.notAfterMs);
  if (first === undefined) return null;
  const { owner, role, notAfterMs } = first;
  const expiresAt = new Date(notAfterMs).toISOString();
  return { owner, role, expiresAt, remainingSeconds: Math.round((notAfterMs - nowMs) / 1000) };
}

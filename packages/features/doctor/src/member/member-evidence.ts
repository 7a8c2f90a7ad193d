/** Collects doctor's evidence inside a member. It reaches other members only through the peer port. */

import type { Etcd } from "@kvorum/library";
import type { ExtensionHost, MemberReport } from "@kvorum/server/extension";
import { pause } from "@kvorum/transport";
import { readCallers } from "../evidence/callers.ts";
import {
  type Evidence,
  listedMembers,
  type MemberEvidence,
  unreachedMember,
  type Values,
} from "../evidence/evidence.ts";
import { sampleWrites } from "../evidence/write-sample.ts";

export async function collectEvidence(
  host: ExtensionHost,
  etcd: Etcd,
  options: { windowMs: number; signal: AbortSignal },
): Promise<Evidence> {
  const { clock, replica } = host;
  const first = await host.clusterStatus();
  const startedMs = clock.monotonicMs();
  const sampling = new AbortController();
  const sample = sampleWrites(etcd.client, sampling.signal);
  await pause(options.windowMs, options.signal, host.timers);
  sampling.abort();
  const writes = await sample;
  const windowSeconds = (clock.monotonicMs() - startedMs) / 1000;
  const sentMs = clock.wallMs();
  const second = await host.clusterStatus();
  const nowMs = clock.wallMs();
  // The peer port must not carry user names, so only this member's callers are known.
  const callers = await readCallers(etcd.client);
  const members = second.map((report): MemberEvidence => {
    const { ID, name, clientURLs } = report.member;
    const id = ID.toString(16);
    const member = { ...unreachedMember(name || id, clientURLs[0] ?? ""), expectedId: id };
    if (name === "") return { ...member, skipped: "it has not started" };
    if (report.state === "unreachable") return { ...member, error: report.error };
    if (report.state === "unsupported") {
      return { ...member, skipped: "only 'kvorum doctor' can examine a Go member" };
    }
    const after = valuesOf(report)!;
    const wallMs = after["wallMs"];
    return {
      ...member,
      id: report.status.id,
      version: report.status.version,
      before: valuesOf(first.find((earlier) => earlier.member.ID === ID)),
      after,
      callers: ID === replica.id ? callers : undefined,
      clockOffsetMs: wallMs === undefined ? null : [wallMs - nowMs, wallMs - sentMs],
    };
  });
  return {
    nowMs,
    windowSeconds,
    tolerance: 1,
    memoryLimitBytes: null,
    members,
    memberList: listedMembers(second.map(({ member }) => member)),
    alarms: replica.alarms().map(({ memberID, alarm }) => ({
      memberId: memberID.toString(16),
      alarm: ["NONE", "NOSPACE", "CORRUPT"][alarm] ?? String(alarm),
    })),
    writes,
    certificates: [],
    dataDirectory: null,
  };
}

/** A member without this extension publishes only the basic status. */
function valuesOf(report: MemberReport | undefined): Values | null {
  if (report?.state !== "reported") return null;
  const { status } = report;
  const section = Object.entries(status.sections["diagnosis"] ?? {});
  return {
    ...Object.fromEntries(section.filter(([, value]) => typeof value === "number")),
    hasLeader: status.leaderId === "0" ? 0 : 1,
    appliedIndex: status.appliedIndex,
    committedIndex: status.committedIndex,
    revision: status.revision,
    dbBytes: status.dbSizeBytes,
    dbInUseBytes: status.dbSizeInUseBytes,
    quotaBytes: status.quotaBytes,
  };
}

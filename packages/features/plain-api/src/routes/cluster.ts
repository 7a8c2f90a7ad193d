/** /cluster: the state of every member, and the alarms. It works without quorum. */

import {
  accessOf,
  type Calls,
  isProblem,
  jsonReply,
  jsonResponse,
  route,
  schema,
} from "@kvorum/feature-kit";
import * as pb from "@kvorum/proto/etcdserverpb";
import type { MemberReport } from "@kvorum/server/extension";
import { cluster, maintenance } from "@kvorum/transport";
import { statusOfMember } from "../data/remote-member.ts";

const { array, boolean, integer, nullable, object, string } = schema;

const statusSchema = object({
  version: string,
  kvorumVersion: nullable(string),
  leader: nullable(string),
  term: integer,
  committedIndex: integer,
  appliedIndex: integer,
  revision: integer,
  dbSize: integer,
  dbSizeInUse: integer,
  quota: nullable(integer),
  learnerLagSeconds: nullable(integer),
  isDiskStalled: nullable(boolean),
});

const memberSchema = object({
  id: string,
  name: string,
  peerUrls: array(string),
  clientUrls: array(string),
  isLearner: boolean,
  reachable: boolean,
  status: nullable(statusSchema),
  error: nullable(string),
});

const idText = (id: bigint): string | null => (id === 0n ? null : id.toString(16));

export const getCluster = route({
  id: "getCluster",
  method: "GET",
  path: "/cluster",
  summary: "Report the status of every member, and the alarms",
  isEssential: true,
  query: {},
  responses: {
    200: jsonResponse(
      "The cluster as `member` sees it. IDs are hexadecimal. A member has either a `status` or an `error`",
      object({
        cluster: string,
        member: string,
        leader: nullable(string),
        revision: integer,
        compactedAt: integer,
        members: array(memberSchema),
        alarms: array(object({ member: string, alarm: string })),
      }),
    ),
  },
  async handle({ calls, output }) {
    const { replica } = calls.host;
    await accessOf(calls);
    // The response contains the same data as MemberList, so the same checks and interceptors must
    // apply. A learner rejects that method, so Status is used there.
    if (replica.status().isLearner) await calls.call(maintenance.status, {}, { isStale: true });
    else await calls.call(cluster.memberList, {}, { isStale: true });
    const members = await output.budget.withRemoteSlot(async () => {
      calls.throwIfCanceled();
      const reports = await calls.host.clusterStatus();
      return await Promise.all(reports.map((report) => memberJson(calls, report)));
    });
    return jsonReply(200, {
      cluster: replica.clusterId.toString(16),
      member: replica.id.toString(16),
      leader: idText(replica.status().leaderId),
      revision: replica.revision,
      compactedAt: Math.max(0, replica.compactRevision),
      members,
      alarms: replica.alarms().map(({ memberID, alarm }) => ({
        member: memberID.toString(16),
        alarm: Object.entries(pb.AlarmType).find(([, type]) => type === alarm)?.[0] ?? `${alarm}`,
      })),
    });
  },
});

async function memberJson(calls: Calls, report: MemberReport): Promise<object> {
  const { ID, name, peerURLs, clientURLs, isLearner } = report.member;
  return {
    id: ID.toString(16),
    name,
    peerUrls: peerURLs,
    clientUrls: clientURLs,
    isLearner,
    reachable: report.state !== "unreachable",
    ...(await statusJson(calls, report)),
  };
}

/**
 * Go members do not serve their status on the peer port, so they are queried through the client
 * API.
 */
async function statusJson(calls: Calls, report: MemberReport): Promise<object> {
  if (report.state === "unreachable") return { status: null, error: report.error };
  if (report.state === "reported") {
    const { status } = report;
    return {
      status: {
        version: status.version,
        kvorumVersion: status.kvorumVersion,
        leader: status.leaderId === "0" ? null : status.leaderId,
        term: status.term,
        committedIndex: status.committedIndex,
        appliedIndex: status.appliedIndex,
        revision: status.revision,
        dbSize: status.dbSizeBytes,
        dbSizeInUse: status.dbSizeInUseBytes,
        quota: status.quotaBytes > 0 ? status.quotaBytes : null,
        learnerLagSeconds:
          status.learnerLagMs === undefined ? null : Math.floor(status.learnerLagMs / 1000),
        isDiskStalled: status.isDiskStalled,
      },
      error: null,
    };
  }
  try {
    const status = await statusOfMember(calls, report.member);
    return {
      status: {
        version: status.version,
        kvorumVersion: null,
        leader: idText(status.leader),
        term: status.raftTerm,
        committedIndex: status.raftIndex,
        appliedIndex: status.raftAppliedIndex,
        revision: status.header!.revision,
        dbSize: status.dbSize,
        dbSizeInUse: status.dbSizeInUse,
        quota: status.dbSizeQuota > 0 ? status.dbSizeQuota : null,
        learnerLagSeconds: null,
        isDiskStalled: null,
      },
      error: null,
    };
  } catch (error) {
    if (!isProblem(error, "MemberUnreachable", "NoLeader")) throw error;
    return { status: null, error: error.message };
  }
}

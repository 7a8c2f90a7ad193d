/** `GET /api/v1/maintenance`: the state of automatic maintenance on every member. */

import { accessOf, jsonReply, jsonResponse, route, schema } from "@kvorum/feature-kit";
import type { MemberReport } from "@kvorum/server/extension";
import { remedies } from "./remedies.ts";
import { sectionOf } from "./section.ts";

const { array, boolean, integer, nullable, object, string } = schema;

const memberSchema = object({
  id: string,
  name: string,
  state: { enum: ["reported", "unsupported", "unreachable"] },
  space: nullable(object({ dbSize: integer, dbSizeInUse: integer, quota: nullable(integer) })),
  maintenance: nullable(
    object({
      autoDefrag: boolean,
      autoSpaceRecovery: boolean,
      activity: string,
      blocker: nullable(string),
      remedy: nullable(string),
      recent: array(object({ action: string, time: string, succeeded: boolean })),
    }),
  ),
});

export const getMaintenance = route({
  id: "getMaintenance",
  method: "GET",
  path: "/maintenance",
  summary: "Report the state of automatic maintenance on every member",
  isEssential: true,
  query: {},
  responses: {
    200: jsonResponse(
      "`maintenance` is null if a member has it turned off, is unreachable or is Go etcd (`unsupported`)",
      object({ members: array(memberSchema) }),
    ),
  },
  audit: () => ({ verb: "read" }),
  async handle({ calls, output }) {
    await accessOf(calls);
    const reports = await output.budget.withRemoteSlot(() => {
      calls.throwIfCanceled();
      return calls.host.clusterStatus();
    });
    return jsonReply(200, { members: reports.map(memberJson) });
  },
});

function memberJson(report: MemberReport): object {
  const section = sectionOf(report);
  const status = report.state === "reported" ? report.status : null;
  return {
    id: report.member.ID.toString(16),
    name: report.member.name,
    state: report.state,
    space: status && {
      dbSize: status.dbSizeBytes,
      dbSizeInUse: status.dbSizeInUseBytes,
      quota: status.quotaBytes > 0 ? status.quotaBytes : null,
    },
    maintenance: section && {
      autoDefrag: section.autoDefrag ?? false,
      autoSpaceRecovery: section.autoSpaceRecovery ?? false,
      activity: section.activity ?? "idle",
      blocker: section.blocker ?? null,
      remedy: (section.blocker && remedies[section.blocker]) ?? null,
      recent: section.recent ?? [],
    },
  };
}

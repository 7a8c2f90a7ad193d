/** The backup routes of the plain API, which the console uses. */

import { messageOf } from "@kvorum/backup/control";
import type { ApiFeature } from "../plain-api/feature.ts";
import { jsonReply, jsonResponse, route } from "../plain-api/http/route.ts";
import { Problem, type ProblemType } from "../plain-api/problems.ts";
import {
  array,
  boolean,
  integer,
  nullable,
  object,
  ref,
  string,
} from "../plain-api/routes/schemas.ts";
import type { Backups } from "./backups.ts";

const BACKUP_FAILED: ProblemType = {
  code: "BackupFailed",
  status: 409,
  title: "Backup operation failed",
  advice: "The detail names the cause, such as a destination that is full or unreachable.",
};

const time = { type: "string", format: "date-time" };
const point = { index: integer, revision: integer, time };
const full = { ...point, keys: integer, sizeBytes: integer, encrypted: boolean };

const schemas = {
  BackupPoint: object(point),
  FullBackup: object(full),
  BackupChain: object({
    name: string,
    clusterId: nullable(string),
    memberId: nullable(string),
    ranges: array(object({ from: ref("BackupPoint"), to: ref("BackupPoint") })),
    fulls: array(ref("FullBackup")),
    segments: integer,
    sizeBytes: integer,
    protected: boolean,
    problems: array(string),
  }),
  BackupStatus: object({
    destination: string,
    endpoint: string,
    role: { enum: ["writer", "standby"] },
    healthy: boolean,
    lagSeconds: { type: "number", minimum: 0 },
    chain: nullable(string),
    archived: nullable(ref("BackupPoint")),
    neededIndex: nullable(integer),
    lastFull: nullable(ref("FullBackup")),
    lastVerified: nullable(object({ time, depth: { enum: ["replay", "checksums"] } })),
    activity: { enum: ["full", "verify", "retention", null] },
    errors: { type: "object", additionalProperties: string },
  }),
};

export function backupFeature(backups: Backups): ApiFeature {
  const member = object({
    id: string,
    name: string,
    reachable: boolean,
    backup: nullable(ref("BackupStatus")),
  });
  const routes = [
    route({
      id: "getBackupStatus",
      method: "GET",
      path: "/backups/status",
      summary: "Read the backup status of every member",
      query: {},
      responses: { 200: jsonResponse("The status", object({ members: array(member) })) },
      needsRoot: true,
      audit: () => ({ verb: "read" }),
      async handle({ calls, output }) {
        const status = await output.budget.remoteRequests.run(() => {
          calls.throwIfCanceled();
          return backups.clusterStatus();
        });
        return jsonReply(200, status);
      },
    }),
    route({
      id: "listBackups",
      method: "GET",
      path: "/backups",
      summary: "List the chains in this member's backup destination",
      query: {},
      responses: { 200: jsonResponse("The chains", object({ chains: array(ref("BackupChain")) })) },
      needsRoot: true,
      isLongLived: () => true,
      audit: () => ({ verb: "read" }),
      handle: async () =>
        jsonReply(200, { chains: await backups.list().catch(fail("did not happen")) }),
    }),
    route({
      id: "backUpNow",
      method: "POST",
      path: "/backups",
      summary: "Archive a full snapshot now",
      query: {},
      responses: { 200: jsonResponse("The snapshot", object({ ...full, chain: string })) },
      needsRoot: true,
      isLongLived: () => true,
      audit: () => ({ verb: "admin" }),
      handle: async () =>
        jsonReply(200, await backups.backUpNow().catch(fail("may have happened"))),
    }),
  ];
  return { name: "backups", routes, schemas, problems: [BACKUP_FAILED] };
}

function fail(outcome: Problem["outcome"]): (error: unknown) => never {
  return (error) => {
    throw new Problem(BACKUP_FAILED, messageOf(error), { outcome });
  };
}

/** The backup routes of the plain API, which the console uses. */

import { messageOf } from "@kvorum/base";
import {
  type ApiFeature,
  jsonReply,
  jsonResponse,
  Problem,
  type ProblemType,
  route,
  schema,
} from "@kvorum/feature-kit";
import type { BackupSettings } from "../writer/protocol.ts";
import type { Backups } from "./backups.ts";
import { restoreSettingsOf } from "./restore-settings.ts";

const BACKUP_FAILED: ProblemType = {
  code: "BackupFailed",
  status: 409,
  title: "Backup operation failed",
  advice: "The detail names the cause, such as a destination that is full or unreachable.",
};

const time = { type: "string", format: "date-time" };
const point = { index: schema.integer, revision: schema.integer, time };
const full = {
  ...point,
  keys: schema.integer,
  sizeBytes: schema.integer,
  encrypted: schema.boolean,
};

const schemas = {
  BackupPoint: schema.object(point),
  FullBackup: schema.object(full),
  BackupChain: schema.object({
    name: schema.string,
    clusterId: schema.nullable(schema.string),
    memberId: schema.nullable(schema.string),
    ranges: schema.array(
      schema.object({ from: schema.ref("BackupPoint"), to: schema.ref("BackupPoint") }),
    ),
    currentAt: schema.nullable(time),
    fulls: schema.array(schema.ref("FullBackup")),
    segments: schema.integer,
    sizeBytes: schema.integer,
    protected: schema.boolean,
    problems: schema.array(schema.string),
    holes: schema.array(schema.string),
  }),
  BackupStatus: schema.object(
    {
      destination: schema.string,
      endpoint: schema.string,
      role: { enum: ["writer", "standby"] },
      healthy: schema.boolean,
      lagSeconds: { type: "number", minimum: 0 },
      chain: schema.nullable(schema.string),
      archived: schema.nullable(schema.ref("BackupPoint")),
      neededIndex: schema.nullable(schema.integer),
      lastFull: schema.nullable(schema.ref("FullBackup")),
      lastVerified: schema.nullable(
        schema.object({ time, depth: { enum: ["replay", "checksums"] } }),
      ),
      activity: { enum: ["full", "verify", "retention", null] },
      holes: schema.array(schema.string),
      errors: { type: "object", additionalProperties: schema.string },
    },
    { stall: schema.string, delay: schema.string },
  ),
};

export function backupFeature(backups: Backups, settings: BackupSettings): ApiFeature {
  const member = schema.object({
    id: schema.string,
    name: schema.string,
    reachable: schema.boolean,
    backup: schema.nullable(schema.ref("BackupStatus")),
  });
  const routes = [
    route({
      id: "getBackupStatus",
      method: "GET",
      path: "/backups/status",
      summary: "Read the backup status of every member",
      query: {},
      responses: {
        200: jsonResponse("The status", schema.object({ members: schema.array(member) })),
      },
      needsRoot: true,
      audit: () => ({ verb: "read" }),
      async handle({ calls, output }) {
        const status = await output.budget.withRemoteSlot(() => {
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
      responses: {
        200: jsonResponse(
          "The chains, and the settings that `kvorum backup restore` needs to read them",
          schema.object({
            destination: schema.string,
            chains: schema.array(schema.ref("BackupChain")),
            restore: schema.object({
              flags: schema.array(schema.string),
              encrypted: schema.boolean,
              identityFile: schema.string,
            }),
          }),
        ),
      },
      needsRoot: true,
      isLongLived: () => true,
      audit: () => ({ verb: "read" }),
      handle: async () =>
        jsonReply(200, {
          destination: backups.status().destination,
          chains: await backups.list().catch(fail("did not happen")),
          restore: restoreSettingsOf(settings, process.env),
        }),
    }),
    route({
      id: "backUpNow",
      method: "POST",
      path: "/backups",
      summary: "Archive a full snapshot now",
      query: {},
      responses: {
        200: jsonResponse("The snapshot", schema.object({ ...full, chain: schema.string })),
      },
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

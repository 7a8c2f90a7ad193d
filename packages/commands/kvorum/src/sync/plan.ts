/** Compares a folder with the cluster, prints the differences, and validates the final state. */

import { planAccessFile, stepJson, stepText } from "@kvorum/access/planner";
import { count } from "@kvorum/command-kit";
import type { Session } from "@kvorum/feature-kit/command";
import { planKeys } from "@kvorum/key-files/planner";
import { planSchemas, violationsOf } from "@kvorum/schemas/planner";
import type { Folder } from "./folder.ts";

export type SyncPlan = Awaited<ReturnType<typeof planSync>>;

/** Prints lines that the JSON output omits. */
export function show(session: Session, lines: readonly string[]): void {
  if (session.format !== "json") session.print(null, lines);
}

export async function planSync(session: Session, folder: Folder) {
  const etcd = await session.etcd();
  const { client } = etcd;
  const access = folder.access && (await planAccessFile(session, etcd, folder.access, true));
  show(session, access?.steps.map(stepText) ?? []);
  const schemas = folder.rules && (await planSchemas(session, client, folder.rules));
  show(session, schemas?.steps.map(({ action, prefix }) => `${action} schema ${prefix}`) ?? []);
  const keys = folder.sources.length > 0 ? await planKeys(session, client, folder.sources) : null;
  const sizes = [access?.steps.length ?? 0, schemas?.steps.length ?? 0, keys?.changed.size ?? 0];
  const counts = ["access", "schema", "key"].map((part, at) => count(sizes[at]!, `${part} change`));
  show(session, [`Plan: ${counts.join(", ")}.`]);

  // The folder's own values have already been validated against the folder's schemas.
  const problems = schemas
    ? [
        ...violationsOf(schemas.unlisted, keys?.puts ?? []),
        ...(await schemas.storedViolations(keys?.changed)),
      ]
    : ((await keys?.violationsOnMember()) ?? []);
  const json = {
    planRevision: keys?.planRevision,
    sourceDigest: folder.digest,
    access: access?.steps.map(stepJson),
    schemas: schemas?.steps,
    keys: keys?.json,
  };
  const matches = sizes.every((size) => size === 0);
  return { client, access, schemas, keys, problems, matches, json };
}

/**
 * Uploads a full snapshot. The manifest is written last, after both files have been read back. An
 * existing file is never replaced, because another member may be about to write its manifest.
 */

import { createHash } from "node:crypto";
import {
  type Archive,
  type Chunks,
  encodeMetadata,
  fullDataName,
  type Manifest,
  manifestName,
  ObjectError,
  orObjectError,
  type StoredFile,
} from "@kvorum/archive";
import { pause } from "@kvorum/base/system";
import { RIVAL_UPLOAD_POLL_MS, RIVAL_UPLOAD_WAIT_MS } from "../limits.ts";
import type { JobEnvironment } from "./environment.ts";
import type { FullUpload, UploadResult } from "./protocol.ts";

export async function uploadFull(
  { clock, timers, openSpooled }: JobEnvironment,
  archive: Archive,
  { paths, fields, chainStart }: FullUpload,
): Promise<UploadResult> {
  const startMs = clock.monotonicMs();
  const existing = await findExisting(archive, fields);
  if (existing !== null) return existing;
  const { contents, pack } = await openSpooled(paths);
  const upload = (part: "db" | "v2") =>
    uploadFile(archive, fullDataName(fields, part), () => pack(part, fields.recipients));
  const db = await upload("db");
  const v2 = db && (await upload("v2"));
  const name = manifestName(fields.chain, fields.index);
  if (db !== null && v2 !== null) {
    const { index, timeMs, archiveClockMs } = fields;
    const { revision } = contents.state;
    const start = chainStart ?? { index, revision, timeMs, archiveClockMs };
    const full: Manifest = { ...fields, revision, chainStart: start, ...contents, db, v2 };
    await archive.checkFull(full);
    if (await archive.destination.create(name, [encodeMetadata(full)])) {
      return { kind: "stored", full };
    }
  }
  // No other member can write to a chain before its first snapshot is complete.
  const waitMs =
    chainStart === null ? 0 : RIVAL_UPLOAD_WAIT_MS + 2 * (clock.monotonicMs() - startMs);
  for (const deadlineMs = clock.monotonicMs() + waitMs; ;) {
    const rival = await findExisting(archive, fields);
    if (rival !== null) return rival;
    if (clock.monotonicMs() >= deadlineMs) {
      return { kind: "blocked", reason: `an unfinished upload has left files without ${name}` };
    }
    await pause(RIVAL_UPLOAD_POLL_MS, undefined, timers);
  }
}

/** Returns null if the chain has no snapshot at this index. */
async function findExisting(
  archive: Archive,
  { chain, index }: FullUpload["fields"],
): Promise<UploadResult | null> {
  const full = await orObjectError(archive.manifest(chain, index));
  if (full === null) return null;
  const unusable = ({ damage, message }: ObjectError): UploadResult => ({
    kind: damage.isUnreadable ? "blocked" : "damaged",
    reason: message,
    damage,
  });
  if (full instanceof ObjectError) return unusable(full);
  const error = await orObjectError(archive.checkFull(full));
  return error ? unusable(error) : { kind: "stored", full };
}

/** Returns null if the object exists with other contents. */
async function uploadFile(
  archive: Archive,
  name: string,
  open: () => Chunks,
): Promise<StoredFile | null> {
  let hash = createHash("sha256");
  let sizeBytes = 0;
  let isComplete = false;
  async function* measured() {
    hash = createHash("sha256");
    sizeBytes = 0;
    isComplete = false;
    for await (const chunk of open()) {
      hash.update(chunk);
      sizeBytes += chunk.length;
      yield chunk;
    }
    isComplete = true;
  }
  const isCreated = await archive.destination.create(name, measured);
  const file = { sizeBytes, sha256: hash.digest("hex") };
  if (isCreated) return file;
  // The existing object may come from this upload, if a response was lost.
  return isComplete && !(await orObjectError(archive.checkFile(name, file))) ? file : null;
}

/**
 * The entry point of a reader thread, which fetches batches of records from the store's file. The
 * thread keeps no per-read state, and holds an LMDB read transaction only while it works on a
 * batch. If `workerData` selects the commit role, the thread writes a commit instead
 * (commit-thread.ts).
 */

import { statSync } from "node:fs";
import { parentPort, workerData } from "node:worker_threads";
import { copySharedBytes } from "@kvorum/base";
import { LmdbRevisions } from "@kvorum/storage";
import { copyRecords, measureRecords } from "@kvorum/store";
import { COMMITS, serveCommit } from "./commit-thread.ts";
import { BATCH_MEASURED_BYTES } from "./limits.ts";
import type { FetchedMessage, FetchMessage, FromReader, ToReader } from "./reader-messages.ts";

const port = parentPort!;
const buffers: Uint8Array[] = [];
/** Chunks are assembled here and then copied in one call; see `copySharedBytes`. */
let draft: Uint8Array | null = null;
let file: { readonly inode: number; readonly revisions: LmdbRevisions } | null = null;

function closeFile(): void {
  const closing = file?.revisions.close();
  file = null;
  // The handle is read-only, so a failure to close it loses nothing.
  closing?.catch(() => {});
}

/** Reopens the file if a defragmentation or a snapshot has replaced it since the last batch. */
function currentFile(path: string): LmdbRevisions {
  const { ino: inode } = statSync(path);
  if (file?.inode !== inode) {
    closeFile();
    file = { inode, revisions: new LmdbRevisions(path) };
  }
  return file.revisions;
}

function fetchInto(
  response: FetchedMessage,
  { path, batch, buffers: numbers }: FetchMessage,
): void {
  const view = currentFile(path).openView();
  try {
    const copies = view.copies!;
    if (numbers.length === 0) {
      Object.assign(response, measureRecords(copies, batch, BATCH_MEASURED_BYTES));
    }
    for (const number of numbers) {
      const buffer = buffers[number]!;
      draft ??= new Uint8Array(buffer.length);
      const chunk = copyRecords(copies, batch, response.rows, draft);
      if (chunk === null) return;
      const { bytes, rows } = chunk;
      const oversized = bytes.buffer === draft.buffer ? null : bytes;
      if (oversized === null) copySharedBytes(bytes, buffer, 0);
      response.chunks.push({ rows, length: bytes.length, oversized });
      response.rows += rows;
      response.length += bytes.length;
      if (response.rows === batch.count || response.length >= numbers.length * draft.length) return;
    }
  } finally {
    view.close();
  }
}

function receive(message: ToReader): void {
  if (message.kind !== "fetch") {
    closeFile();
    if (message.kind === "stop") port.close();
    return;
  }
  for (const buffer of message.newBuffers) buffers.push(new Uint8Array(buffer));
  const response: FetchedMessage = { kind: "fetched", rows: 0, length: 0, chunks: [] };
  try {
    fetchInto(response, message);
  } catch (error) {
    response.error = String(error);
  }
  const transferred = response.chunks.flatMap(({ oversized }) => oversized?.buffer ?? []);
  port.postMessage(response, transferred as ArrayBuffer[]);
}

if (workerData === COMMITS) serveCommit(port);
else {
  port.on("message", receive);
  port.postMessage({ kind: "ready" } satisfies FromReader);
}

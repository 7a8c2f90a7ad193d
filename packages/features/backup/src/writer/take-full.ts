/** Copies a snapshot from the member to the work directory, and runs a job that uploads it. */

import { createHash } from "node:crypto";
import { open, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { NodeFileSystem, requireFreeSpace } from "@kvorum/storage";
import type { KeyspaceImage } from "@kvorum/store";
import type { Manifest, Point } from "../format/metadata.ts";
import { encodeV2File } from "../format/v2-file.ts";
import { CHUNK_BYTES, SNAPSHOT_CHUNK_BYTES } from "../limits.ts";
import { anchorOfSnapshot, type WriterContext } from "./chain-writer.ts";
import { runJob } from "./jobs.ts";
import type { MemberCalls } from "./protocol.ts";
import type { Remote } from "./rpc.ts";
import type { FullUpload } from "./upload-full.ts";

export async function takeFull(
  { member, settings }: WriterContext,
  calls: Remote<MemberCalls>,
  chain: { readonly name: string; readonly start: Point | null },
): Promise<Manifest> {
  const paths = {
    db: join(member.workDirectory, "full.db"),
    v2: join(member.workDirectory, "full.v2"),
  };
  try {
    const { index, term, timeMs } = await receiveSnapshot(calls, paths);
    const fields = {
      chain: chain.name,
      index,
      term,
      timeMs,
      clusterId: member.clusterId,
      memberId: member.memberId,
      anchor: anchorOfSnapshot(member, { index, term }),
      retentionMs: settings.retentionMs,
      recipients: settings.recipients,
    };
    return await runJob("normal", (job) =>
      job.full(settings, member, { paths, fields, chainStart: chain.start }),
    );
  } finally {
    await Promise.all([rm(paths.db, { force: true }), rm(paths.v2, { force: true })]);
  }
}

async function receiveSnapshot(calls: Remote<MemberCalls>, paths: FullUpload["paths"]) {
  try {
    const { index, term, timeMs, sizeBytes, v2 } = await calls.openSnapshot();
    requireFreeSpace(new NodeFileSystem(), { path: paths.db, sizeBytes });
    await receiveDatabase(calls, paths.db);
    const nodes: KeyspaceImage["nodes"][number][] = [];
    for (
      let batch = await calls.readV2Nodes();
      batch.length > 0;
      batch = await calls.readV2Nodes()
    ) {
      nodes.push(...batch);
    }
    await writeFile(paths.v2, encodeV2File({ ...v2, nodes }));
    return { index, term, timeMs };
  } finally {
    await calls.closeSnapshot();
  }
}

/** Writes the snapshot's database to `path` and appends its SHA-256, as `snapshot save` does. */
async function receiveDatabase(calls: Remote<MemberCalls>, path: string): Promise<void> {
  const file = await open(path, "w");
  try {
    const hash = createHash("sha256");
    for (let unsyncedBytes = 0; ; ) {
      const chunk = await calls.readSnapshot(SNAPSHOT_CHUNK_BYTES);
      if (chunk.length === 0) break;
      hash.update(chunk);
      await file.writeFile(chunk);
      unsyncedBytes += chunk.length;
      if (unsyncedBytes < CHUNK_BYTES) continue;
      // Sync periodically, because a large writeback would stall the member's WAL writes on the
      // same disk.
      await file.datasync();
      unsyncedBytes = 0;
    }
    await file.writeFile(hash.digest());
  } finally {
    await file.close();
  }
}

/** The Snapshot call of the Maintenance service. docs/spec/api.md 7. */

import { createHash } from "node:crypto";
import { concatBytes, formatSize } from "@kvorum/base";
import { type StreamCall, unreferencedTimers } from "@kvorum/http2";
import { isExportFile } from "@kvorum/member";
import { etcdserverpb, GrpcStatus, int64Size, RequestError, Writer } from "@kvorum/proto";
import { StorageError } from "@kvorum/storage";
import { ACCOUNTS_ROOT } from "@kvorum/store";
import type { GrpcMember } from "../calls/grpc-member.ts";
import { failStream } from "../calls/unary.ts";

/** Database bytes per snapshot message, the same chunk size as in etcd. */
const BLOB_BYTES = 32_768;
/** Yield to the event loop after sending this many bytes, even without backpressure. */
const SLICE_BYTES = 8 * BLOB_BYTES;
/** Also yield after a read that took this long, because it waited for the disk. */
const SLOW_READ_MS = 5;
/** Tags of SnapshotResponse. */
const REMAINING_BYTES = 0x10;
const BLOB = 0x1a;

/**
 * Maximum number of concurrent snapshots per member. Each snapshot holds about 2 MB of buffers and
 * one of LMDB's reader slots. The member stops if a read finds no free slot.
 */
export const MAX_CONCURRENT_SNAPSHOTS = 64;

/** Returns a function that streams the database in chunks, followed by its SHA-256 as a separate blob. */
export function snapshotSender(member: GrpcMember): (call: StreamCall) => void {
  let activeCount = 0;
  return (call) => {
    if (activeCount >= MAX_CONCURRENT_SNAPSHOTS) {
      failStream(member, call, new RequestError("TooManyRequests"));
      return;
    }
    activeCount++;
    sendDatabase(member, call)
      .finally(() => activeCount--)
      .catch((error: unknown) => failSnapshot(member, call, error));
  };
}

function failSnapshot(member: GrpcMember, call: StreamCall, error: unknown): void {
  if (error instanceof StorageError && isExportFile(error.path)) {
    // Writing the temporary file failed, for example because the disk is full. The member can keep
    // serving.
    member.logger.error("failed to write a snapshot for a client", { error: error.message });
    call.fail(GrpcStatus.Unknown, `etcdserver: failed to write the snapshot: ${error.message}`);
  } else failStream(member, call, error);
}

async function sendDatabase(member: GrpcMember, call: StreamCall): Promise<void> {
  const canceled = new AbortController();
  let resume = (): void => {};
  call.onCancel(() => {
    canceled.abort(new RequestError("Canceled"));
    resume();
  });
  call.onDrain(() => resume());
  const drained = (): Promise<void> =>
    new Promise((resolve) => {
      resume = resolve;
    });
  // Without v3 authentication, any client may request a snapshot, which must not bypass v2's.
  const { auth, keyspace } = member.store;
  const omitsV2Data = !auth.isEnabled && keyspace.valueOf(`${ACCOUNTS_ROOT}/enabled`) === "true";
  const database = await member.replica.maintenance.exportDatabase(canceled.signal, !omitsV2Data);
  try {
    const { sizeBytes } = database;
    const digest = createHash("sha256");
    const version = member.replica.versions.storage;
    const startMs = performance.now();
    const fields = {
      "total-bytes": sizeBytes,
      size: formatSize(sizeBytes),
      "storage-version": version,
    };
    member.logger.info("sending database snapshot to client", fields);
    // Reuse one buffer for each blob and the fields that follow it. Allocating a message for each
    // blob would trigger a full garbage collection every few dozen megabytes.
    const tail = etcdserverpb.encodeSnapshotResponse({ version });
    const buffer = concatBytes([new Uint8Array(BLOB_BYTES), tail]);
    for (let offset = 0; offset < sizeBytes && call.isOpen;) {
      const length = Math.min(BLOB_BYTES, sizeBytes - offset);
      const body = buffer.subarray(BLOB_BYTES - length);
      const readStartMs = performance.now();
      digest.update(database.read(offset, length, body));
      const wasSlow = performance.now() - readStartMs >= SLOW_READ_MS;
      offset += length;
      const hasCapacity = call.sendJoined(fieldsBeforeBlob(sizeBytes - offset, length), body);
      // If the call closed during the send, it will never signal a drain.
      if (!call.isOpen) return;
      if (!hasCapacity) await drained();
      else if (wasSlow || offset % SLICE_BYTES === 0) {
        await new Promise<void>((resolve) => unreferencedTimers.soon(resolve));
      }
      if (canceled.signal.aborted) return;
    }
    const blob = digest.digest();
    if (omitsV2Data) {
      member.logger.warn("the snapshot does not contain this member's v2 keys and accounts", {
        remedy:
          "only v2 authentication is enabled; enable v3 authentication too, or use 'etcdctl backup --with-v3'",
      });
    }
    call.send(etcdserverpb.encodeSnapshotResponse({ blob, version, omitsV2Data }));
    call.end();
    const took = `${(performance.now() - startMs).toFixed(3)}ms`;
    member.logger.info("successfully sent database snapshot to client", { ...fields, took });
  } finally {
    database.close();
  }
}

/** Encodes a SnapshotResponse up to the first byte of its blob. */
function fieldsBeforeBlob(remainingBytes: number, blobBytes: number): Uint8Array {
  const remainingSize = remainingBytes === 0 ? 0 : 1 + int64Size(remainingBytes);
  const writer = new Writer(remainingSize + 1 + int64Size(blobBytes));
  if (remainingBytes > 0) {
    writer.byte(REMAINING_BYTES);
    writer.int64(remainingBytes);
  }
  writer.byte(BLOB);
  writer.uint32(blobBytes);
  return writer.finish();
}

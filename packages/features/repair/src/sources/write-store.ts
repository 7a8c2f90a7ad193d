/** Writes a new store from records. */

import { promisify } from "node:util";
import { compareBytes, EMPTY_BYTES } from "@kvorum/base";
import { unreferencedTimers } from "@kvorum/base/system";
import type { Session } from "@kvorum/feature-kit/command";
import {
  type BucketName,
  bucketNames,
  LmdbBackend,
  readUint64,
  TOMBSTONE_KEY_BYTES,
} from "@kvorum/storage";
import type { StoredRecord } from "../history/revisions.ts";
import { reporter } from "../recover/long-work.ts";

const MAX_PENDING_BYTES = 4 << 20;

export async function writeStore(
  session: Session,
  directory: string,
  recordsOf: (bucket: BucketName) => Iterable<StoredRecord>,
  expectedBytes: number,
): Promise<void> {
  const report = reporter(session, "writing the readable records");
  // Failures are reported through `flush`.
  const backend = LmdbBackend.open({
    directory,
    expectedBytes,
    timers: unreferencedTimers,
    onFailure() {},
  });
  const flush = promisify(backend.flush.bind(backend));
  try {
    let previous: Uint8Array = EMPTY_BYTES;
    for (const bucket of bucketNames) {
      for (const { key, value } of recordsOf(bucket)) {
        // Ascending revisions are appended, which fills the pages, so that the store does not grow.
        if (bucket === "key" && compareBytes(previous, key) < 0) {
          backend.putRevision(
            readUint64(key, 0),
            readUint64(key, 9),
            key.length === TOMBSTONE_KEY_BYTES,
            value,
          );
          previous = key;
        } else backend.put(bucket, key, value);
        if (backend.pendingBytes < MAX_PENDING_BYTES) continue;
        await flush();
        report(backend.sizeBytes / expectedBytes);
      }
    }
    await flush();
  } finally {
    await backend.close();
  }
}

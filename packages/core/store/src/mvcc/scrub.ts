/** Reads a live store incrementally, so that the backend verifies its pages and records. */

import { bytesToHex, CorruptionError, EMPTY_BYTES, utf8ToBytes } from "@kvorum/base";
import { type Backend, ETCD_BUCKETS } from "../backend-port.ts";
import { FINISHED_COMPACT_REVISION, SCHEDULED_COMPACT_REVISION } from "./compactor.ts";
import { checkRevisionKey, encodeRevisionKey } from "./revision-key.ts";
import { scanInSlices } from "./sliced-scan.ts";

interface CommittedView extends Pick<Backend, "get" | "scan"> {
  count(bucket: "key"): number;
  close(): void;
}

/** Omits the index checkpoint, whose corruption must not stop the member. */
const V2_RECORDS = { start: utf8ToBytes("v2"), end: null };

/**
 * The backend's contents must not be replaced during the pass.
 * @param lastRevision - must be committed to the backend. Later revisions are omitted, because writes
 *   could outpace the pass indefinitely.
 * @throws CorruptionError
 */
export function* scrubRecords(
  backend: Backend & { openView(): CommittedView },
  lastRevision: number,
): Generator<void, void> {
  const end = encodeRevisionKey(lastRevision + 1, 0);
  const { expected, compacted } = countBefore(backend.openView(), end);
  let count = 0;
  yield* scanInSlices(backend, "key", { start: EMPTY_BYTES, end }, (key) => {
    checkRevisionKey(key);
    count++;
  });
  // A compaction deletes records. Keeping the view open instead would make the file grow.
  if (count !== expected && compacted === metaValue(backend, SCHEDULED_COMPACT_REVISION)) {
    const where = { file: "bucket key", offset: -1 };
    throw new CorruptionError(
      `the store is corrupt: ${count} records instead of ${expected}`,
      where,
    );
  }
  for (const bucket of ETCD_BUCKETS) {
    if (bucket !== "key")
      yield* scanInSlices(backend, bucket, { start: EMPTY_BYTES, end: null }, () => {});
  }
  yield* scanInSlices(backend, "kvorum", V2_RECORDS, () => {});
}

/** Derives the number of revision records before `end` from the statistics, and closes the view. */
function countBefore(
  view: CommittedView,
  end: Uint8Array,
): { expected: number; compacted: string } {
  try {
    let expected = view.count("key");
    view.scan("key", { start: end, end: null }, () => {
      expected--;
      return true;
    });
    return { expected, compacted: metaValue(view, FINISHED_COMPACT_REVISION) };
  } finally {
    view.close();
  }
}

function metaValue(source: Pick<Backend, "get">, key: Uint8Array): string {
  return bytesToHex(source.get("meta", key) ?? EMPTY_BYTES);
}

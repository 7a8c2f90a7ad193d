/** Reads all live keys through the v3 API, in pages. */

import { concatBytes } from "@kvorum/base";
import type { Progress } from "@kvorum/command-kit";
import type { Etcd } from "@kvorum/library";
import { mvccpb } from "@kvorum/proto";

const ZERO = Uint8Array.of(0);
/**
 * The target page size. Pages start small, because each value can be up to 1.5 MiB, and then adapt
 * to this size.
 */
const PAGE_BYTES = 2 * 1024 * 1024;
const FIRST_PAGE_KEYS = 16;
const MAX_PAGE_KEYS = 2000;

/** Each page is read at the newest revision, so that a compaction cannot fail the scan. */
export async function scanKeys(
  etcd: Etcd,
  progress: Progress,
  visit: (kv: mvccpb.KeyValue, recordBytes: number) => void,
): Promise<void> {
  let key: Uint8Array = ZERO;
  let limit = FIRST_PAGE_KEYS;
  for (let seen = 0; ;) {
    const page = await etcd.raw.kv.range({ key, rangeEnd: ZERO, limit, serializable: true });
    if (seen === 0) progress.begin("Reading keys", page.count);
    let pageBytes = 0;
    for (const kv of page.kvs) {
      const liveBytes = mvccpb.encodeKeyValue(kv).length;
      visit(kv, liveBytes);
      pageBytes += liveBytes;
    }
    const last = page.kvs.at(-1);
    if (!page.more || last === undefined) return;
    seen += page.kvs.length;
    progress.at(seen);
    key = concatBytes([last.key, ZERO]);
    limit = Math.min(MAX_PAGE_KEYS, 2 * limit, Math.ceil((limit * PAGE_BYTES) / pageBytes));
  }
}

/**
 * Measures the space used by live keys through the v3 API, for members that cannot report their own
 * usage.
 */

import { bytesToLatin1, concatBytes } from "@kvorum/base";
import type { Progress } from "@kvorum/command-kit";
import { type Usage, UsageTally } from "@kvorum/feature-kit";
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
export async function scanInPages(
  etcd: Etcd,
  options: { depth: number; top: number },
  progress: Progress,
): Promise<Usage> {
  const tally = new UsageTally(options);
  let key: Uint8Array = ZERO;
  let limit = FIRST_PAGE_KEYS;
  for (let seen = 0; ; ) {
    const page = await etcd.raw.kv.range({ key, rangeEnd: ZERO, limit, serializable: true });
    if (seen === 0) progress.begin("Reading keys", page.count);
    let pageBytes = 0;
    for (const kv of page.kvs) {
      const liveBytes = mvccpb.encodeKeyValue(kv).length;
      tally.add({ key: bytesToLatin1(kv.key), liveBytes, historyBytes: 0, writes: kv.version });
      pageBytes += liveBytes;
    }
    const last = page.kvs.at(-1);
    if (!page.more || last === undefined) return tally.finish();
    seen += page.kvs.length;
    progress.at(seen);
    key = concatBytes([last.key, ZERO]);
    limit = Math.min(MAX_PAGE_KEYS, 2 * limit, Math.ceil((limit * PAGE_BYTES) / pageBytes));
  }
}

/** Computes the result of an intact source and the log, without writing it. */

import type { Session } from "@kvorum/feature-kit/command";
import type { StoreRecords } from "@kvorum/offline";
import type { LogSurvey } from "@kvorum/storage";
import type { Write } from "../history/log-writes.ts";
import { MemoryReplay } from "../history/memory-replay.ts";
import { readWrites } from "../history/replay-limit.ts";
import { compactedRevision, type StoredRecord } from "../history/revisions.ts";
import { runWork } from "../recover/long-work.ts";
import type { Source } from "./source.ts";

/**
 * @param visit - receives the revision records of the source and of the log.
 * @returns the final revision, and the one up to which the source lacks overwritten records. Null if
 * the log is too long to replay in memory.
 */
export async function preview(
  session: Session,
  source: Source,
  log: LogSurvey,
  visit?: (record: StoredRecord) => void,
): Promise<{ readonly revision: number; readonly compacted: number } | null> {
  const [first, last] = [source.index + 1, source.reach.index];
  const writes = await runWork(session, "reading the log", readWrites(log.entries(first, last)));
  if (writes === null) return null;
  function* replayLog(records: StoreRecords, writes: readonly Write[]) {
    for (const record of visit === undefined ? [] : records.read("key")) {
      visit!(record);
      yield 0;
    }
    const replay = yield* MemoryReplay.load(records, writes, {
      revision: Infinity,
      dropsValues: visit === undefined,
    });
    for (const entry of log.entries(first, last)) {
      for (const record of replay.apply(entry)) visit?.(record);
      yield (entry.Index - first) / (last - first + 1);
    }
    return { revision: replay.revision, compacted: compactedRevision(records) };
  }
  return await source.read((records) =>
    runWork(session, "replaying the log", replayLog(records, writes)),
  );
}

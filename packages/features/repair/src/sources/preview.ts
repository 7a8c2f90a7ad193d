/** Computes the result of an intact source and the log, without writing it. */

import type { Session } from "@kvorum/feature-kit/command";
import type { StoreRecords } from "@kvorum/offline";
import type { LogSurvey } from "@kvorum/storage";
import { effectOf, isWrite, type Write } from "../history/log-writes.ts";
import { MemoryReplay } from "../history/memory-replay.ts";
import { compactedRevision, type StoredRecord } from "../history/revisions.ts";
import { runWork } from "../recover/long-work.ts";
import type { Source } from "./source.ts";

/**
 * @param visit - receives the revision records of the source and of the log.
 * @returns the final revision, and the one up to which the source lacks overwritten records.
 */
export function preview(
  session: Session,
  source: Source,
  log: LogSurvey,
  visit?: (record: StoredRecord) => void,
): Promise<{ readonly revision: number; readonly compacted: number }> {
  const [first, last] = [source.index + 1, source.reach.index];
  function* replayLog(records: StoreRecords) {
    for (const record of visit === undefined ? [] : records.read("key")) {
      visit!(record);
      yield 0;
    }
    const writes: Write[] = [];
    for (const entry of log.entries(first, last)) {
      const effect = effectOf(entry);
      if (isWrite(effect)) writes.push(effect);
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
  return source.read((records) => runWork(session, "replaying the log", replayLog(records)));
}

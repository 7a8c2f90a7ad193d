/** Computes the result of a source and the log, without writing it. */

import type { Session } from "@kvorum/feature-kit/command";
import type { StoreRecords, Write } from "@kvorum/offline";
import { mvccpb } from "@kvorum/proto";
import { type LogSurvey, TOMBSTONE_KEY_BYTES } from "@kvorum/storage";
import { MemoryReplay } from "../history/memory-replay.ts";
import { readWrites } from "../history/replay-limit.ts";
import { compactedRevision, mainOf, type StoredRecord } from "../history/revisions.ts";
import { runWork } from "../recover/long-work.ts";
import { LiveKeys } from "./live-keys.ts";
import { entriesOf, type Source } from "./source.ts";

export interface Preview {
  readonly revision: number;
  /** The revision up to which the source lacks overwritten records. */
  readonly compacted: number;
  readonly keysCount: number;
  /** The keys whose last write is within a gap of the source. */
  readonly inGapsCount: number;
}

/**
 * @param visit - receives the revision records of the source and of the log.
 * @returns null if the log is too long to replay in memory.
 */
export async function preview(
  session: Session,
  source: Source,
  log: LogSurvey,
  visit?: (record: StoredRecord) => void,
): Promise<Preview | null> {
  const [first, last] = [source.index + 1, source.reach.index];
  const writes = await runWork(session, "reading the log", readWrites(entriesOf(source, log)));
  if (writes === null) return null;
  function* replayLog(records: StoreRecords, writes: readonly Write[]) {
    const keys = new LiveKeys();
    const add = (record: StoredRecord): void => {
      visit?.(record);
      const { key } = mvccpb.decodeKeyValue(record.value);
      if (key.length > 0) keys.add(key, mainOf(record), record.key.length === TOMBSTONE_KEY_BYTES);
    };
    for (const record of records.read("key")) {
      add(record);
      yield 0;
    }
    const replay = yield* MemoryReplay.load(records, writes, {
      revision: Infinity,
      dropsValues: visit === undefined,
    });
    for (const entry of entriesOf(source, log)) {
      for (const record of replay.apply(entry)) add(record);
      yield (entry.Index - first) / (last - first + 1);
    }
    const isInGap = (main: number) =>
      (source.gaps ?? []).some(({ after, before }) => after < main && main < before);
    return {
      revision: replay.revision,
      compacted: compactedRevision(records),
      keysCount: keys.count(),
      inGapsCount: keys.count(isInGap),
    };
  }
  return await source.read((records) =>
    runWork(session, "replaying the log", replayLog(records, writes)),
  );
}

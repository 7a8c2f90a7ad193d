/**
 * Compares the newest put of a bbolt database with the log. This shows whether a snapshot file has the
 * member's history, and reveals a last page that has kept its earlier contents.
 */

import { CorruptionError } from "@kvorum/base";
import type { Session } from "@kvorum/feature-kit/command";
import { type Examination, type GoDatabase, loadBucket, type StoreRecords } from "@kvorum/offline";
import type { LogSurvey } from "@kvorum/storage";
import { effectOf, isWrite } from "../history/log-writes.ts";
import { changeOf, compactedRevision, mainOf } from "../history/revisions.ts";
import { runWork } from "../recover/long-work.ts";
import { readAuth } from "../sources/partial-auth.ts";

/** `lacks` is the index of an entry whose put the database must have, but does not. */
export type Comparison = "same" | "unknown" | { readonly lacks: number };

export function* compareWithLog(
  { applied, lastPut, records }: GoDatabase,
  log: LogSurvey,
): Generator<number, Comparison> {
  const span = log.spans.find(({ first, last }) => first <= applied.index && applied.index <= last);
  if (span === undefined || lastPut === null) return "unknown";
  const newest = changeOf(lastPut);
  let isShared = false;
  let isLast = true;
  let lacks: number | null = null;
  for (const entry of log.entries(span.first, applied.index)) {
    yield (entry.Index - span.first) / (applied.index - span.first + 1);
    const effect = effectOf(entry);
    // The earlier puts may have been rejected.
    if (effect === "access") lacks = null;
    if (!isWrite(effect)) continue;
    const values = effect.puts.flatMap(({ key, value }) => (key === newest.key ? [value] : []));
    isShared ||= values.includes(newest.value);
    if (values.includes(newest.value) || values.includes(null)) [isLast, lacks] = [true, null];
    else if (effect.alwaysWrites) [isLast, lacks] = [false, lacks ?? entry.Index];
  }
  if (isShared && isLast) return "same";
  const mayBeAbsent =
    mainOf(lastPut) <= compactedRevision(records) ||
    readAuth(records).mayBeEnabled ||
    loadBucket(records, "alarm").records.length > 0;
  return lacks === null || mayBeAbsent ? "unknown" : { lacks };
}

/** Marks a Go member's database as corrupt if it lacks the last writes that it claims to have applied. */
export async function checkLastWrites(session: Session, found: Examination): Promise<Examination> {
  const { go, log } = found;
  if (!go?.database?.intact) return found;
  const { database } = go;
  const action = "comparing the database with the WAL";
  const comparison = await runWork(session, action, compareWithLog(database, log));
  if (typeof comparison === "string") return found;
  const corruption = new CorruptionError(
    `the database has applied index ${database.applied.index}, but lacks the write of entry ${comparison.lacks}`,
    { file: database.intact!.path, offset: -1 },
  );
  const records: StoreRecords = {
    *read(bucket) {
      const loss = yield* database.records.read(bucket);
      if (bucket !== "key") return loss;
      return { ...loss, gaps: [{ after: database.lastPut!.key, before: null }], lostCount: null };
    },
  };
  const newest = database.records === database.newest.records ? { records } : {};
  const store = {
    ...database,
    corruption,
    intact: null,
    records,
    newest: { ...database.newest, ...newest },
  };
  const damage = [...found.damage, corruption.message];
  return { ...found, store, go: { ...go, database: store }, damage };
}

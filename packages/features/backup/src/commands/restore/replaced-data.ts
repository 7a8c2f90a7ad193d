/** Inspects the data that a restore replaces. It may be corrupt, or written by Go etcd. */

import { existsSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { bytesToLatin1, EMPTY_BYTES, messageOf, utf8ToBytes } from "@kvorum/base";
import type { Session } from "@kvorum/feature-kit/command";
import {
  canChangeKeys,
  type Examination,
  effectOf,
  examine,
  isWrite,
  loadBucket,
  StoppedFiles,
  type StoreRecords,
} from "@kvorum/offline";
import { isRevisionKey, type LogSurvey, type MemberIdentity, readUint64 } from "@kvorum/storage";
import { decodeV2Request, USER_ROOT } from "@kvorum/store";
import type { Destination } from "./member-settings.ts";

export interface ReplacedData {
  /** The lowest revision to which a restore can go without reusing one that clients have seen. */
  minRevision: number;
  /** Whether the store has v2 keys, or the WAL writes some. */
  hasV2Keys: boolean;
  /** Whether the member never received any data. False if that is unknown. */
  isEmpty: boolean;
  /** The IDs of the data. Null if it is empty or unreadable. */
  identity: MemberIdentity | null;
}

const V2_KEYS = `${USER_ROOT}/`;

/** If part of the data is unreadable, prints a warning and describes the remainder. */
export async function inspectReplacedData(
  session: Session,
  destination: Destination,
): Promise<ReplacedData> {
  const found: ReplacedData = { minRevision: 0, hasV2Keys: false, isEmpty: false, identity: null };
  let problem: string | undefined;
  try {
    using files = locate(destination);
    if (files.format === null && !files.hasWal) return { ...found, isEmpty: true };
    const examination = await examine(files, async (action, work) => {
      session.progress.begin(`old data: ${action}`, 1);
      for (let step = work.next(); ; step = work.next()) {
        if (step.done === true) return step.value;
        session.progress.at(step.value);
      }
    });
    const { store, go, log } = examination;
    // A rejoined member has no store until its first startup, which is not damage.
    if (isEmptyLog(log) && (files.format === null || store?.applied.index === 0))
      return { ...found, isEmpty: true };
    [problem] = examination.damage;
    found.identity = examination.identity;
    found.hasV2Keys = go?.snapshot?.tree.hasV2Data ?? false;
    if (store !== null) addStore(found, store.records);
    addLog(found, examination);
  } catch (error) {
    // Broken data is the usual reason for a restore, so no error in it may prevent one.
    problem ??= messageOf(error);
  }
  if (problem !== undefined) {
    session.note(`Warning: cannot read all of the old data: ${problem}`);
    session.note(
      "If the cluster was restored before, check that the new revision is above its last one, or restore with a larger --bump-revision.",
    );
  }
  return found;
}

/** Whether the WAL is intact, and has neither an entry nor a snapshot. */
export function isEmptyLog(log: LogSurvey): boolean {
  return log.metadata !== null && log.highest.index === 0 && log.corruptions().needed.length === 0;
}

/** An interrupted restore may already have moved the data aside. See `Replacement`. */
function locate({ dataDirectory, walDirectory }: Destination): StoppedFiles {
  const names = existsSync(dataDirectory) ? readdirSync(dataDirectory) : [];
  const aside = names
    .filter((name) => /^replaced-\d+$/.test(name))
    .sort()
    .at(-1);
  if (names.includes("member") || aside === undefined)
    return new StoppedFiles(dataDirectory, walDirectory ?? "");
  const wals = walDirectory === null ? [] : [join(walDirectory, `.${aside}`), walDirectory];
  return new StoppedFiles(join(dataDirectory, aside), wals.find(existsSync) ?? "");
}

function addStore(found: ReplacedData, records: StoreRecords): void {
  const raise = (key: Uint8Array): void => {
    if (isRevisionKey(key)) found.minRevision = Math.max(found.minRevision, readUint64(key, 0));
  };
  // A compaction can remove the record of the last revision.
  raise(loadBucket(records, "meta").get(utf8ToBytes("scheduledCompactRev")) ?? EMPTY_BYTES);
  for (const { key } of records.read("key")) raise(key);
  for (const { key } of records.read("kvorum"))
    found.hasV2Keys ||= bytesToLatin1(key).startsWith(`v2/node${V2_KEYS}`);
}

function addLog(found: ReplacedData, { store, log, go }: Examination): void {
  // A restore writes only term 1. After an election, clients may have read the last revision too.
  if ((log.termAt(log.highest.index) ?? log.highest.term) > 1) found.minRevision++;
  const applied = store?.applied.index ?? 0;
  // Go etcd keeps v2 keys only in its `.snap` file and the log after it.
  const v2Applied = go === null ? applied : (log.start?.index ?? 0);
  const index = Math.min(applied, v2Applied);
  for (const entry of log.entries(index + 1, log.reach({ index, term: 0 }).index)) {
    const effect = effectOf(entry);
    if (entry.Index > applied && isWrite(effect) && canChangeKeys(effect)) found.minRevision++;
    if (effect !== "v2") continue;
    const { command } = decodeV2Request(entry.Data!);
    found.hasV2Keys ||=
      command.kind === "keyspace" &&
      bytesToLatin1(command.request.Path ?? EMPTY_BYTES).startsWith(V2_KEYS);
  }
}

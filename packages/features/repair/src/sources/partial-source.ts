/** The last resort: a store that consists of the readable records of a corrupt one. */

import { promisify } from "node:util";
import { bytesToHex, bytesToUtf8, compareBytes, EMPTY_BYTES } from "@kvorum/base";
import { systemTimers } from "@kvorum/base/system";
import { count } from "@kvorum/command-kit";
import type { Session } from "@kvorum/feature-kit/command";
import { type ExaminedStore, type LoadedBucket, loadBucket } from "@kvorum/offline";
import {
  type BucketLoss,
  type BucketName,
  bucketNames,
  LmdbBackend,
  type LogSurvey,
  readUint64,
  TOMBSTONE_KEY_BYTES,
} from "@kvorum/storage";
import { reporter, runWork } from "../recover/long-work.ts";
import { AUTH_ENABLED, decideAuth } from "./partial-auth.ts";
import { mendV2Store } from "./partial-v2.ts";
import type { Source } from "./source.ts";

const MAX_PENDING_BYTES = 4 << 20;
const MAX_LISTED_GAPS = 20;

const CONTENTS: { readonly [bucket in BucketName]: string } = {
  alarm: "Alarms",
  auth: "Authentication settings",
  authRoles: "Roles",
  authUsers: "Users",
  cluster: "Cluster version",
  key: "Keys",
  kvorum: "v2 keys",
  lease: "Leases (the keys of a lost lease never expire)",
  members: "Members",
  members_removed: "Removed members",
  meta: "Metadata",
};

type Records = Iterable<LoadedBucket["records"][number]>;

/** @throws CommandError if authentication would be turned off without `--disable-auth`. */
export async function partialSource(
  session: Session,
  store: ExaminedStore,
  log: LogSurvey,
): Promise<Source> {
  const { applied, records } = store;
  const losses = await runWork(session, "reading the records", findLosses(store));
  const auth = decideAuth(records, session.flags.bool("disable-auth"));
  const v2 = mendV2Store(loadBucket(records, "kvorum"));
  function* recordsOf(bucket: BucketName): Records {
    yield* bucket === "kvorum" ? v2.records : records.read(bucket);
    if (bucket === "auth")
      yield { key: AUTH_ENABLED, value: Uint8Array.of(auth.isEnabled ? 1 : 0) };
  }
  return {
    kind: "readable-records",
    summary: `Keep the readable records of the store, at index ${applied.index}`,
    index: applied.index,
    // Without the exact index, entries could be applied twice.
    reach: store.isAppliedExact ? log.reach(applied) : applied,
    losses: [
      ...losses,
      "Old values and deleted keys can return, and a transaction can be incomplete.",
      auth.summary,
      ...v2.warnings,
    ],
    write: (directory) => writeStore(session, directory, recordsOf, store.sizeBytes),
  };
}

function* findLosses({ records, sizeBytes }: ExaminedStore): Generator<number, string[]> {
  const losses: string[] = [];
  let bytes = 0;
  for (const bucket of bucketNames) {
    const reader = records.read(bucket);
    let step = reader.next();
    for (; step.done !== true; step = reader.next()) {
      bytes += step.value.value.length;
      yield bytes / sizeBytes;
    }
    if (step.value.gaps.length > 0) losses.push(describeLoss(bucket, step.value));
  }
  return losses;
}

function describeLoss(bucket: BucketName, { gaps, lostCount, foundCount }: BucketLoss): string {
  const bound = (key: Uint8Array): string => {
    if (bucket === "key") return `revision ${readUint64(key, 0)}`;
    return bucket === "lease" ? bytesToHex(key) : JSON.stringify(bytesToUtf8(key));
  };
  const listed =
    gaps.length <= MAX_LISTED_GAPS
      ? gaps
      : [{ after: gaps[0]!.after, before: gaps.at(-1)!.before }];
  const ranges = listed.map(
    ({ after, before }) =>
      `from ${after ? bound(after) : "the start"} to ${before ? bound(before) : "the end"}`,
  );
  const lost =
    lostCount === null ? "an unknown number of records" : `up to ${count(lostCount, "record")}`;
  const found =
    foundCount === 0
      ? ""
      : ` A search of all pages found ${count(foundCount, "record")} there, possibly outdated.`;
  return `${CONTENTS[bucket]}: ${lost}, ${ranges.join(", ")}.${found}`;
}

async function writeStore(
  session: Session,
  directory: string,
  recordsOf: (bucket: BucketName) => Records,
  expectedBytes: number,
): Promise<void> {
  const report = reporter(session, "writing the readable records");
  // Failures are reported through `flush`.
  const backend = LmdbBackend.open({
    directory,
    expectedBytes,
    timers: systemTimers,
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

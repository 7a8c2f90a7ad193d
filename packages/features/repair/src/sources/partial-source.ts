/** The readable records of a corrupt store, completed from the log and from the best intact source. */

import { count } from "@kvorum/command-kit";
import type { Session } from "@kvorum/feature-kit/command";
import {
  type ExaminedStore,
  type GoDatabase,
  loadBucket,
  type StoreRecords,
} from "@kvorum/offline";
import {
  type BucketName,
  bucketNames,
  type LogSurvey,
  metaKeys,
  uint64Bytes,
} from "@kvorum/storage";
import {
  fillableGaps,
  type KeySurvey,
  revisionName,
  surveyKeys,
  withoutRecords,
  withRevisions,
} from "../history/key-survey.ts";
import {
  compactedRevision,
  mainOf,
  type StoredRecord,
  withoutRevisions,
} from "../history/revisions.ts";
import { salvage } from "../history/salvage.ts";
import { keysAfter } from "../history/uncertain-keys.ts";
import { runWork } from "../recover/long-work.ts";
import {
  describeBucketLoss,
  describeCompacted,
  describeRevisionLoss,
  describeUncertainKeys,
} from "./losses.ts";
import { AUTH_ENABLED, decideAuth, readAuth } from "./partial-auth.ts";
import { mendV2Store } from "./partial-v2.ts";
import { preview } from "./preview.ts";
import type { Source } from "./source.ts";
import { SurplusRecords } from "./surplus-records.ts";
import { writeStore } from "./write-store.ts";

const CONSENT =
  "To see what the store's readable records would save, add --keep-readable. Old values and deleted keys can then return.";
const LARGER_HEAP =
  "Only the end of the log fits in memory. With a higher --max-old-space-size in NODE_OPTIONS, more revisions may be reproduced.";

/**
 * Returns null if the records hold nothing that `intact` lacks.
 * @param known.hasLater - set if the records are known to have later revisions than `intact`.
 * @throws CommandError if authentication would be turned off without `--disable-auth`.
 */
export async function partialSource(
  session: Session,
  { newest, sizeBytes }: Pick<ExaminedStore, "newest" | "sizeBytes">,
  log: LogSurvey,
  known: {
    readonly intact: Source | null;
    /** Set if the records are those of a bbolt file. */
    readonly go: GoDatabase["newest"] | undefined;
    readonly hasLater: boolean;
  },
): Promise<Source | null> {
  const { intact } = known;
  const mayGuess = session.flags.bool("keep-readable");
  const { applied, isAppliedExact } = newest;
  const compacted = compactedRevision(newest.records);
  const surveyed = await runWork(
    session,
    "reading the records",
    surveyKeys(newest.records, compacted, sizeBytes),
  );
  const own = { records: newest.records, keys: surveyed };
  const merged = intact && (await merge(session, own, compacted, intact, log));
  const { records, keys } = merged ?? own;
  const isAuthEnabled = readAuth(records).mayBeEnabled;
  const task = { applied, isAppliedExact, records, keys, compacted, isAuthEnabled, log, mayGuess };
  const result = await runWork(session, "comparing the log with the records", salvage(task));
  const { index, lastIndex, gaps } = result;
  const later = keysAfter(records, known.go?.unverifiedAfter ?? Infinity);
  const uncertainKeys = [
    ...new Set([
      ...result.uncertainKeys,
      ...(await runWork(session, "reading the records", later)),
    ]),
  ];
  const isNewer =
    known.hasLater || (!isAppliedExact && surveyed.lastRevision > (merged?.revision ?? 1));
  if (!isNewer && lastIndex <= (intact?.reach.index ?? 0)) return null;

  const bucketLosses = bucketNames.flatMap((bucket) => {
    const loss = bucket === "key" ? null : loadBucket(records, bucket);
    return loss?.gaps.length ? describeBucketLoss(bucket, loss) : [];
  });
  const losses = [
    ...(gaps.length === 0 ? [] : [describeRevisionLoss(keys.loss, gaps)]),
    ...(uncertainKeys.length === 0 ? [] : [describeUncertainKeys(uncertainKeys)]),
    ...bucketLosses,
    ...(result.mayRepeat
      ? [
          `Changes to users, roles, alarms and v2 keys after index ${applied.index} can be missing or applied twice.`,
        ]
      : []),
  ];
  // In a bbolt file, no checksum shows that a page outside the tree is still what it was.
  const usesSearch = known.go !== undefined && surveyed.loss.foundCount > 0;
  const isAccepted = mayGuess || (losses.length === 0 && !usesSearch && !known.go?.isFallback);
  const auth = decideAuth(records, !isAccepted || session.flags.bool("disable-auth"));
  const v2 = mendV2Store(loadBucket(records, "kvorum"));
  if (losses.length > 0) {
    const caveat = "Old values and deleted keys can return, and a transaction can be incomplete.";
    losses.push(caveat, auth.summary, ...v2.warnings);
  }
  const completed = withRevisions(records, result.added);
  function* recordsOf(bucket: BucketName): Iterable<StoredRecord> {
    if (bucket === "kvorum") yield* v2.records;
    else yield* (bucket === "lease" && result.leases) || completed.read(bucket);
    if (bucket === "auth")
      yield { key: AUTH_ENABLED, value: Uint8Array.of(auth.isEnabled ? 1 : 0) };
    if (bucket === "meta") yield { key: metaKeys.consistentIndex, value: uint64Bytes(index) };
  }
  const isCompleted = result.added.length > 0 || keys.loss !== surveyed.loss;
  return {
    kind: "readable-records",
    summary: `Keep the readable records of the store${isCompleted ? " and those that can be reproduced" : ""}, at index ${index}`,
    index,
    reach: { index: lastIndex, term: log.termAt(lastIndex) ?? applied.term },
    losses,
    needsConsent: isAccepted ? undefined : CONSENT,
    proved: result.proved,
    uncertainKeys,
    gaps,
    otherLosses: [...bucketLosses, ...(isAuthEnabled && !auth.isEnabled ? [auth.summary] : [])],
    caveats: [
      ...(result.guessedCount === 0
        ? []
        : [
            `The outcomes of ${count(result.guessedCount, "write")} in the log depend on lost records. Each is applied as it most likely was, so a write that had failed can take effect.`,
          ]),
      ...(compacted > 0 && gaps.length > 0 ? [describeCompacted(compacted)] : []),
      ...(result.isShortened && gaps.length > 0 ? [LARGER_HEAP] : []),
    ],
    assumed: result.assumed,
    skipped: result.skipped,
    read: (body) =>
      body({
        *read(bucket) {
          yield* recordsOf(bucket);
          return { gaps: [], lostCount: 0, foundCount: 0 };
        },
      }),
    write: (directory) => writeStore(session, directory, recordsOf, sizeBytes),
  };
}

/** Takes the missing revision records from an intact source. A revision record never changes. */
async function merge(
  session: Session,
  { records, keys }: { readonly records: StoreRecords; readonly keys: KeySurvey },
  compacted: number,
  intact: Source,
  log: LogSurvey,
) {
  const { gaps, loss } = keys;
  const fillable = fillableGaps(keys, compacted);
  const missing = new Map<string, StoredRecord>();
  const surplus = new SurplusRecords(records.read("key"), compacted);
  const source = await preview(session, intact, log, (record) => {
    const main = mainOf(record);
    surplus.compare(record);
    if (
      main > keys.lastRevision ||
      fillable.some(({ after, before }) => after <= main && main <= before)
    )
      missing.set(revisionName(record), record);
  });
  if (source === null) return null;
  // A search can have found records that the source's compaction has deleted, with their tombstones.
  const deleted = new Set<string>();
  for (const record of missing.size === 0 ? [] : records.read("key")) {
    const [main, name] = [mainOf(record), revisionName(record)];
    const isInGap = gaps.some(({ after, before }) => after < main && main < before);
    if (
      !missing.delete(name) &&
      isInGap &&
      main <= source.compacted &&
      source.compacted <= compacted
    )
      deleted.add(name);
  }
  // A stale page can have such records too.
  for (const key of surplus.droppable(gaps, source.compacted)) deleted.add(revisionName({ key }));
  const added = [...missing.values()];
  // Below the compacted revision, the source can have records whose deletion the store has dropped.
  const from = Math.max(compacted, source.compacted);
  const left = withoutRevisions(gaps, from, source.revision);
  const isCounted = loss.lostCount !== null && added.every((record) => mainOf(record) > from);
  const lostCount = isCounted ? Math.max(0, loss.lostCount - added.length) : null;
  return {
    revision: source.revision,
    records: withRevisions(withoutRecords(records, deleted), added),
    keys: {
      gaps: left,
      loss: added.length === 0 ? loss : { ...loss, lostCount },
      lastRevision: Math.max(keys.lastRevision, source.revision),
    },
  };
}

/** The bbolt files from which the repair of a Go member can start. */

import { CorruptionError } from "@kvorum/base";
import { CommandError, ExitCode } from "@kvorum/command-kit";
import type { Session } from "@kvorum/feature-kit/command";
import {
  type Examination,
  type GoDatabase,
  type GoFindings,
  type StoppedFiles,
  verifyGoDatabase,
  verifySnapshotChecksum,
} from "@kvorum/offline";
import { type BucketName, type LogSurvey, metaKeys, uint64Bytes } from "@kvorum/storage";
import { reporter, runWork } from "../recover/long-work.ts";
import type { Source } from "../sources/source.ts";
import { writeStore } from "../sources/write-store.ts";

const FALLBACK_CONSENT =
  "An earlier commit of the database looks intact, but etcd may have reused its pages. To start from it, add --keep-readable.";

export async function databaseSources(
  session: Session,
  files: StoppedFiles,
  found: Examination,
  { database, received }: GoFindings,
): Promise<Source[]> {
  const { log } = found;
  const sources = received.map((file) =>
    sourceOf(session, log, file, `Rebuild the database from ${file.path}`),
  );
  // A failed startup replaces a missing database with an empty one.
  if (database?.intact && database.applied.index > 0) {
    const { isFallback, fault } = database;
    const summary = `Keep the database${isFallback || fault === "meta page" ? "'s last intact commit" : ""}`;
    const isAccepted = !isFallback || session.flags.bool("keep-readable");
    sources.unshift({
      ...sourceOf(session, log, database, summary),
      needsConsent: isAccepted ? undefined : FALLBACK_CONSENT,
      isEndUnchecked: !database.isCovered && log.highest.index < database.applied.index,
    });
  }
  const path = session.flags.string("from-snapshot");
  return path === "" ? sources : [...sources, await snapshotSource(session, files, found, path)];
}

function sourceOf(session: Session, log: LogSurvey, file: GoDatabase, summary: string): Source {
  const { applied, records, sizeBytes } = file;
  function* recordsOf(bucket: BucketName) {
    yield* records.read(bucket);
    if (bucket === "meta")
      yield { key: metaKeys.consistentIndex, value: uint64Bytes(applied.index) };
  }
  return {
    kind: "store",
    summary: `${summary}, at index ${applied.index}`,
    index: applied.index,
    reach: log.reach(applied),
    losses: file.unknownBuckets.map(
      (name) => `Bucket ${JSON.stringify(name)}, which is not etcd's.`,
    ),
    read: (body) => body(records),
    write: (directory) => writeStore(session, directory, recordsOf, sizeBytes),
  };
}

/** Restores and repeated bootstraps reuse the IDs and the indexes, so only a shared write is proof. */
async function snapshotSource(
  session: Session,
  files: StoppedFiles,
  { log, members }: Examination,
  path: string,
): Promise<Source> {
  const rejection = (reason: string) =>
    new CommandError(ExitCode.Error, `--from-snapshot: ${path} ${reason}`);
  const opened = files.open(path);
  const report = reporter(session, "verifying the snapshot's checksum");
  const file = await runWork(session, "verifying the snapshot", verifyGoDatabase(opened));
  if (file instanceof CorruptionError || file.fault !== null || file.applied.index === 0)
    throw rejection("is not an intact snapshot of etcd");
  verifySnapshotChecksum({
    fileSystem: files.fileSystem,
    path,
    isOptional: true,
    onProgress: (doneBytes) => report(doneBytes / file.sizeBytes),
  });

  const { index, term } = file.applied;
  const { lacking, isShared } = await runWork(session, "comparing the snapshot", file.compare(log));
  const isOtherTerm =
    term > 0 && index <= log.committedIndex && (log.termAt(index) ?? term) !== term;
  if (isOtherTerm || lacking.length > 0) {
    const at = lacking[0] ?? index;
    throw rejection(`has another history: it differs from this member's log at index ${at}`);
  }
  const sharesMember = file.membership.members.some(({ id }) =>
    members.list.some((member) => member.id === id),
  );
  const source = sourceOf(session, log, file, `Rebuild the database from ${path}`);
  const isProved = isShared && sharesMember;
  const isAccepted = isProved || session.flags.bool("trust-snapshot");
  return {
    ...source,
    kind: "backup",
    caveats: isProved
      ? []
      : [
          `The log is not applied up to the snapshot's index, ${index}. If the snapshot is from before a restore or from another cluster, this member's writes up to that index are lost.`,
        ],
    needsConsent: isAccepted
      ? undefined
      : `The snapshot leads to index ${source.reach.index}, but the readable log does not prove that it has this member's history. It may be from before a restore, or from another cluster. If it is this member's, add: --trust-snapshot`,
  };
}

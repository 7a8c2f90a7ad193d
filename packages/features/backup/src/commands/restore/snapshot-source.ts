/** Reads a file that `etcdctl snapshot save` or `kvorum backup export` wrote. */

import { createHash } from "node:crypto";
import { existsSync, statSync } from "node:fs";
import { hasArchive, parseLocation, setting } from "@kvorum/archive";
import { finishSteps, formatSize } from "@kvorum/base";
import { unreferencedTimers } from "@kvorum/base/system";
import { badArguments, CommandError, ExitCode } from "@kvorum/command-kit";
import type { Session } from "@kvorum/feature-kit/command";
import { loadState, openDatabaseFile, RestoreError, verifySnapshotChecksum } from "@kvorum/offline";
import { NodeFileSystem } from "@kvorum/storage";
import { deriveClusterId, type Store } from "@kvorum/store";
import { REVISION_MARGIN, type Source } from "./source.ts";

/** Returns the path that `--from` names if it is a file, and otherwise null. */
export function snapshotPath(session: Session): string | null {
  if (!hasArchive(session)) return null;
  const from = setting(session, "from", "backup-url");
  // A plain path is not parsed as a URL, because the name of a snapshot may contain a time.
  const location = /^file:/i.test(from) ? parseLocation(from) : null;
  const path = location?.kind === "directory" ? location.path : from;
  // `statSync` alone would throw for an S3 URL if the working directory is not accessible.
  return existsSync(path) && statSync(path).isFile() ? path : null;
}

export async function withSnapshotSource<Result>(
  { flags, progress }: Session,
  path: string,
  body: (source: Source) => Promise<Result>,
): Promise<Result> {
  const selector = ["revision", "index", "time", "chain"].find((name) => flags.isChanged(name));
  if (selector !== undefined)
    throw badArguments(`--${selector} needs an archive, because a snapshot file has one state`);
  const fileSystem = new NodeFileSystem();
  const { size } = statSync(path);
  try {
    progress.begin(`verifying ${path}`, size);
    verifySnapshotChecksum({ fileSystem, path, onProgress: (done) => progress.at(done) });
  } catch (error) {
    if (!(error instanceof RestoreError)) throw error;
    const message = `${path} has no valid checksum; it is corrupt, or not from 'etcdctl snapshot save'. If it is a packed archive, unpack it and pass the directory`;
    throw new CommandError(ExitCode.Error, message, error);
  }
  const file = openDatabaseFile(path, { fileSystem, timers: unreferencedTimers });
  try {
    finishSteps(file.check());
    const keyspace = file.readKeyspace();
    const store = loadState(file, keyspace);
    const { view, sizeBytes, sizeInUseBytes } = file;
    const database = { view, sizeBytes, keyspace, omitsAlarms: true };
    const members = store.members.list;
    return await body({
      kind: "snapshot",
      description: [`Snapshot:   ${path}, revision ${store.revision}, ${formatSize(size)}`],
      fields: { snapshot: path },
      selection: { revision: store.revision },
      newRevision: store.revision + REVISION_MARGIN,
      // The file does not record the ID. This is the right one if the voters are the initial members.
      clusterId: deriveClusterId(
        members.filter(({ isLearner }) => !isLearner).map(({ id }) => id),
        (bytes) => createHash("sha1").update(bytes).digest(),
      ),
      mayListStaleMembers: !isConfirmed(store),
      lacksV2Data: keyspace === undefined,
      newestMembers: async () => members,
      state: async () => ({ store, database, sizeInUseBytes }),
      rehearse: async () => true,
      repetition: (_index, revisionFlag) => [`  a copy of this file, and ${revisionFlag}`],
    });
  } finally {
    await file.close();
  }
}

/**
 * Whether Raft's configuration confirms the listed voters. Go etcd 3.4 stores no configuration, and its
 * database keeps the members from before an earlier restore, even after an upgrade.
 */
export function isConfirmed({
  confState,
  members,
}: {
  readonly confState: Store["confState"];
  readonly members: Pick<Store["members"], "list">;
}): boolean {
  return members.list.every(({ id, isLearner }) => isLearner || confState?.voters.includes(id));
}

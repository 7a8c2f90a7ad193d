/** The sources that reproduce a state which the member really had: its store, its log and its backup. */

import { join } from "node:path";
import {
  type Archive,
  anchorOf,
  BackupError,
  clusterOf,
  findRestorePoint,
  hasArchive,
  isUsable,
  type RestorePoint,
  withArchive,
  withState,
} from "@kvorum/archive";
import { CommandError } from "@kvorum/command-kit";
import type { Session } from "@kvorum/feature-kit/command";
import type { Examination } from "@kvorum/offline";
import {
  LMDB_FILE,
  type LogSurvey,
  NodeFileSystem,
  type ReadableFile,
  requireFreeSpace,
} from "@kvorum/storage";
import { memberIdText } from "@kvorum/store";
import { runWork } from "../recover/long-work.ts";
import type { Source } from "./source.ts";

const fileSystem = new NodeFileSystem();
const COPY_CHUNK_BYTES = 1 << 20;

/** Returns the source that reaches the highest index, or null. A tie selects the cheapest one. */
export async function bestIntactSource(
  session: Session,
  found: Examination,
): Promise<Source | null> {
  const sources = [
    storeSource(session, found),
    logSource(found.log),
    await backupSource(session, found),
  ];
  return (
    sources
      .filter((source) => source !== null)
      .filter(({ reach }) => reach.index > 0)
      .sort((a, b) => b.reach.index - a.reach.index)[0] ?? null
  );
}

function storeSource(session: Session, { store, log }: Examination): Source | null {
  // A failed startup replaces a missing store with an empty one.
  if (!store?.intact || store.applied.index === 0) return null;
  const { applied, corruption, intact } = store;
  return {
    kind: "store",
    summary: `Keep the store${corruption === null ? "" : "'s last intact commit"}, at index ${applied.index}`,
    index: applied.index,
    reach: log.reach(applied),
    losses: [],
    write: (directory) => copyStore(session, intact, directory),
  };
}

function logSource(log: LogSurvey): Source | null {
  if (!log.startsEmpty) return null;
  const reach = log.reach({ index: 0, term: 0 });
  // The conversion creates the empty store.
  return {
    kind: "log",
    summary: "Rebuild the store from the start of the log",
    index: 0,
    reach,
    losses: [],
    write: async () => {},
  };
}

async function backupSource(
  session: Session,
  { identity, log }: Examination,
): Promise<Source | null> {
  if (!hasArchive(session)) return null;
  try {
    return await withArchive(session, async (archive): Promise<Source> => {
      const all = await archive.chains();
      const clusterId = identity && memberIdText(identity.clusterId);
      const chains = all.filter(
        (chain) => clusterId === null || !isUsable(chain) || clusterOf(chain) === clusterId,
      );
      if (chains.length === 0 && all.length > 0)
        throw new BackupError(`the archive has no backup of cluster ${clusterId}`);
      const point = await findRestorePoint(
        archive,
        chains,
        { kind: "latest" },
        session.flags.string("chain"),
      );
      const index = point.stop.value;
      const term = await checkedTerm(archive, point, log);
      return {
        kind: "backup",
        summary: `Rebuild the store from backup chain ${point.chain.name}, at index ${index}`,
        index,
        reach: log.reach({ index, term }),
        losses: [],
        write: (directory) => restoreStore(session, point, directory),
      };
    });
  } catch (error) {
    // An archive that only the environment names must not prevent a repair that does not need it.
    if (!(error instanceof CommandError) || session.flags.isChanged("from")) throw error;
    session.note(`Warning: the backup was not considered: ${error.message}`);
    return null;
  }
}

/**
 * Returns the term at the end of the chain. A cluster that is created again with the same flags has
 * the same ID, so the chain's last entry is compared with the log's.
 * @throws BackupError
 */
async function checkedTerm(
  archive: Archive,
  { chain, stop }: RestorePoint,
  log: LogSurvey,
): Promise<number> {
  const full = chain.fulls.at(-1)!;
  const segment = chain.segments.findLast(({ last }) => last === stop.value && last > full.index);
  const header = segment && (await archive.header(segment.name));
  const { anchor } = header ?? full;
  if (
    anchor !== null &&
    log.termAt(anchor.index) !== null &&
    anchorOf([...log.entries(anchor.index, anchor.index)])?.sha256 !== anchor.sha256
  ) {
    throw new BackupError(
      `chain ${chain.name} differs from this member's log at index ${anchor.index}; select another one with --chain`,
    );
  }
  return header?.lastTerm ?? full.term;
}

function restoreStore(session: Session, point: RestorePoint, directory: string): Promise<void> {
  return withArchive(session, (archive) =>
    withState(session, archive, point, async ({ backend }) => {
      const file = fileSystem.open(backend.path, "read");
      await copyStore(session, file, directory).finally(() => file.close());
    }),
  );
}

async function copyStore(session: Session, source: ReadableFile, directory: string): Promise<void> {
  const path = join(directory, LMDB_FILE);
  const sizeBytes = source.sizeBytes();
  requireFreeSpace(fileSystem, { path, sizeBytes });
  const target = fileSystem.open(path, "create");
  function* copy(): Generator<number, void> {
    const buffer = new Uint8Array(COPY_CHUNK_BYTES);
    for (let at = 0; at < sizeBytes; at += buffer.length) {
      target.write(at, source.read(at, buffer.length, buffer));
      yield at / sizeBytes;
    }
    target.sync();
  }
  await runWork(session, "copying the store", copy()).finally(() => target.close());
}

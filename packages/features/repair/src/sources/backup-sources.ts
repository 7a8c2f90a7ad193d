/**
 * The chains of an archive as sources. Restores and repeated bootstraps reuse the cluster ID and the
 * indexes, so only an entry that a chain shares with the member's log proves that it has the same history.
 */

import {
  type Archive,
  anchorOf,
  BackupError,
  clusterOf,
  entriesOf,
  findRestorePoint,
  hasArchive,
  isUsable,
  namedChain,
  ObjectError,
  orObjectError,
  pointIn,
  type RestorePoint,
  restorableRanges,
  type UsableChain,
  withArchive,
  withState,
} from "@kvorum/archive";
import { shellWord } from "@kvorum/base";
import { CommandError } from "@kvorum/command-kit";
import type { Session } from "@kvorum/feature-kit/command";
import type { Examination } from "@kvorum/offline";
import {
  type LogSurvey,
  NodeFileSystem,
  type ReadableFile,
  ReadableRecords,
} from "@kvorum/storage";
import { memberIdText } from "@kvorum/store";
import { copyStore } from "./copy-store.ts";
import type { Source } from "./source.ts";

/** The entries of this term add the initial members, and are equal in every bootstrap. */
const BOOTSTRAP_TERM = 1;

export async function backupSources(session: Session, found: Examination): Promise<Source[]> {
  if (!hasArchive(session)) return [];
  try {
    return await withArchive(session, (archive) => sourcesIn(session, archive, found));
  } catch (error) {
    // An archive that only the environment names must not prevent a repair that does not need it.
    if (!(error instanceof CommandError) || session.flags.isChanged("from")) throw error;
    session.note(`Warning: the backup was not considered: ${error.message}`);
    return [];
  }
}

async function sourcesIn(session: Session, archive: Archive, { identity, log }: Examination) {
  const all = await archive.chains();
  const clusterId = identity && memberIdText(identity.clusterId);
  const chains = all.filter(
    (chain) => clusterId === null || !isUsable(chain) || clusterOf(chain) === clusterId,
  );
  if (chains.length === 0 && all.length > 0)
    throw new BackupError(`the archive has no backup of cluster ${clusterId}`);
  const selected = session.flags.string("chain");
  const candidates = selected === "" ? chains.filter(isUsable) : [namedChain(chains, selected)];
  // This throws the error that explains why nothing can be restored.
  if (candidates.length === 0) await findRestorePoint(archive, chains, { kind: "latest" }, "");
  const sources: Source[] = [];
  for (const chain of candidates) {
    const { name } = chain;
    const index = restorableRanges(chain).at(-1)?.lastIndex ?? chain.end.index;
    const shared = await compareWithLog(archive, chain, log);
    if (shared?.isSame === false) {
      const problem = `chain ${name} differs from this member's log at index ${shared.index}`;
      if (selected !== "") throw new BackupError(`${problem}; select another one with --chain`);
      session.note(`Warning: ${problem}, and was not considered`);
      continue;
    }
    const found = pointIn(archive, candidates, chain, { kind: "index", value: index });
    // The replay opens the archive again, so the copies are proved while it is still open.
    const copies = await found.findCopies();
    const point = { ...found, findCopies: async () => copies };
    const reach = log.reach({ index, term: await termAt(archive, chain, index) });
    const unproved = `Backup chain ${name} reaches index ${reach.index}, but shares no entry with the readable log, so it may be from before a restore or from another cluster with this ID.`;
    sources.push({
      kind: "backup",
      summary: `Rebuild the store from backup chain ${name}, at index ${index}`,
      index,
      reach,
      losses: [],
      hasV2Store: true,
      needsConsent:
        shared === null && selected === ""
          ? `${unproved} If it is this member's, add: --chain ${shellWord(name)}`
          : undefined,
      read: (body) => withStore(session, point, (file) => body(new ReadableRecords(file))),
      write: (directory) =>
        withStore(session, point, (file) => copyStore(session, file, directory)),
    });
  }
  // An unreadable object must not silently select an older state.
  const reached = Math.max(0, ...sources.map(({ reach }) => reach.index));
  const denied = (selected === "" ? chains : candidates)
    .flatMap(({ unreadable }) => unreadable)
    .find(({ last }) => last > reached);
  if (denied !== undefined) throw denied.error;
  return sources;
}

/** Compares the last entry that both have and that identifies a history. Null if there is none. */
async function compareWithLog(
  archive: Archive,
  chain: UsableChain,
  log: LogSurvey,
): Promise<{ readonly index: number; readonly isSame: boolean } | null> {
  // Another leader may have replaced an uncommitted entry.
  const isComparable = (index: number, term: number | null): boolean => {
    const logged = log.termAt(index) ?? 0;
    return logged > BOOTSTRAP_TERM && (logged === term || index <= log.committedIndex);
  };
  let anchor = chain.fulls.findLast(
    (full) => full.anchor !== null && isComparable(full.anchor.index, null),
  )?.anchor;
  const { spans } = log;
  for (const { name, first, last } of chain.segments.toSorted((a, b) => b.last - a.last)) {
    if (last <= (anchor?.index ?? 0)) break;
    if (!spans.some((span) => span.first <= last && first <= span.last)) continue;
    const segment = await orObjectError(archive.segment(name));
    if (segment instanceof ObjectError) continue;
    // The header's anchor needs no private key.
    const named = segment.header.anchor;
    if (named !== null && named.index > (anchor?.index ?? 0) && isComparable(named.index, null)) {
      anchor = named;
      continue;
    }
    const entries = (await entriesOf(segment, archive.identities).catch(noneIfUnreadable))
      .filter(({ index, term }) => index > (anchor?.index ?? 0) && isComparable(index, term))
      .map(({ index, term, type, data }) => ({ Index: index, Term: term, Type: type, Data: data }));
    anchor = anchorOf(entries) ?? anchor;
  }
  if (!anchor) return null;
  const { index, sha256 } = anchor;
  return { index, isSame: anchorOf([...log.entries(index, index)])?.sha256 === sha256 };
}

/** A segment that cannot be decrypted proves nothing, and the repair may not need it. */
function noneIfUnreadable(error: unknown): never[] {
  if (error instanceof BackupError) return [];
  throw error;
}

async function termAt(archive: Archive, chain: UsableChain, index: number): Promise<number> {
  const full = chain.fulls.findLast((one) => one.index <= index)!;
  const segment = chain.segments.findLast(({ last }) => last === index && last > full.index);
  return segment === undefined ? full.term : (await archive.header(segment.name)).lastTerm;
}

function withStore<Result>(
  session: Session,
  point: RestorePoint,
  body: (file: ReadableFile) => Promise<Result>,
): Promise<Result> {
  return withArchive(session, (archive) =>
    withState(session, archive, point, async ({ backend }) => {
      const file = new NodeFileSystem().open(backend.path, "read");
      return await body(file).finally(() => file.close());
    }),
  );
}

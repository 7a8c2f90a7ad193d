import {
  type Chain,
  describePoint,
  hasArchive,
  selectPoint,
  type Target,
  withArchive,
  withState,
} from "@kvorum/archive";
import { messageOf, textToBytes } from "@kvorum/base";
import { badArguments, CommandError, ExitCode } from "@kvorum/command-kit";
import { defineRun, type PastReader, type Session } from "@kvorum/feature-kit/command";
import { wrapExpectedError } from "@kvorum/offline";
import { etcdserverpb as pb } from "@kvorum/proto";
import type { Store } from "@kvorum/store";
import { type Client, ClientError, kv } from "@kvorum/transport";
import { clusterStatus } from "./member-call.ts";
import { snapshotPath, withSnapshotSource } from "./restore/snapshot-source.ts";
import { readTarget } from "./target.ts";
import { type Past, Undelete } from "./undelete-plan.ts";

export const run = defineRun(async (session) => {
  const { flags } = session;
  const [key] = session.args;
  const isSingleKey = key !== undefined;
  if (isSingleKey && flags.isChanged("prefix"))
    throw badArguments("pass a key or --prefix, not both");
  if (!key && !flags.isChanged("prefix")) {
    const hint = flags.isChanged("key")
      ? "--key is the TLS key file"
      : '--prefix "" selects all keys';
    throw badArguments(`--prefix is required, or one key as an argument; ${hint}`);
  }
  const prefix = textToBytes(key ?? flags.string("prefix"));
  const toPrefix = flags.isChanged("to-prefix") ? textToBytes(flags.string("to-prefix")) : prefix;
  const selection = { prefix, isSingleKey, toPrefix, overwrites: flags.bool("overwrite") };
  const target = readTarget(session);
  if (target.kind !== "revision" && !hasArchive(session)) {
    throw badArguments(
      "pass --revision, or the archive with --from, which maps times and indexes to revisions",
    );
  }
  const { client } = await session.etcd();
  const undelete = new Undelete(session, client, selection);
  try {
    return await withPast(session, client, target, prefix, (past) => undelete.run(past));
  } finally {
    undelete.printOutcome();
  }
});

type Body = (past: Past) => Promise<number>;

/**
 * Runs `body` with the past state. A revision is read from the cluster's MVCC history if it is still
 * available there, unless the user specifies an archive, because a restored cluster reuses revision
 * numbers. If a compaction interrupts `body`, it is called again with the archive's state.
 */
async function withPast(
  session: Session,
  client: Client,
  target: Target,
  prefix: Uint8Array,
  body: Body,
): Promise<number> {
  const path = snapshotPath(session);
  if (path !== null) return withSnapshotFile(session, path, body);
  const namesArchive = session.flags.isChanged("from") || session.flags.string("chain") !== "";
  /** Resolves with null if the revision is compacted before `body` has finished. */
  const tryLive = (past: Past, hasAlternative: boolean) =>
    body(past).catch((error: unknown) => {
      if (!(error instanceof ClientError && error.code === "Compacted")) throw error;
      const next = hasAlternative ? " Continuing from the archive." : "";
      session.note(`Revision ${past.revision} has just been compacted.${next}`);
      return null;
    });
  let startedOnCluster: string | undefined;
  if (target.kind === "revision" && !namesArchive) {
    const live = await livePast(client, target.value, prefix);
    const exitCode = live && (await tryLive(live, hasArchive(session)));
    if (exitCode !== null) return exitCode;
    startedOnCluster = live?.clusterId;
    if (!hasArchive(session)) {
      const message = `the cluster's history does not contain revision ${target.value}; pass the archive with --from`;
      throw new CommandError(ExitCode.Error, message);
    }
  }
  return withArchive(session, async (archive) => {
    const { point } = await selectPoint(session, archive, target);
    const { clusterId } = point.chain.fulls[0];
    if (startedOnCluster !== undefined && startedOnCluster !== clusterId) {
      const message = `chain ${point.chain.name} is from another cluster; to use it anyway, pass --from`;
      throw new CommandError(ExitCode.Error, message);
    }
    const time = point.timeMs === null ? "" : ` at ${new Date(point.timeMs).toISOString()}`;
    let isReplayed = false;
    try {
      return await withState(session, archive, point, (state) => {
        isReplayed = true;
        const description = `${describePoint(state)} of chain ${state.full.chain}${time}`;
        return body(storedPast(state.store, description));
      });
    } catch (error) {
      if (isReplayed || session.signal.aborted || target.kind !== "time") throw error;
      const live = await livePast(client, point.revision!, prefix);
      if (live?.clusterId !== clusterId) throw error;
      if (!(await continuesChain(session, point.chain))) {
        session.note(
          `No member is known to write chain ${point.chain.name}, so the cluster may have another history. If it has not been rebuilt since that time, pass --revision ${live.revision} instead of --time, without --from or --chain.`,
        );
        throw error;
      }
      session.note(`Warning: cannot replay the archive: ${messageOf(error)}`);
      session.note("Using the cluster's history instead.");
      const exitCode = await tryLive({ ...live, description: live.description + time }, false);
      if (exitCode === null) throw error;
      return exitCode;
    }
  });
}

async function withSnapshotFile(session: Session, path: string, body: Body): Promise<number> {
  try {
    return await withSnapshotSource(session, path, async (source) => {
      const { store } = await source.state();
      return body({
        ...storedPast(store, `revision ${store.revision} of ${path}`),
        caveat: "The file's cluster cannot be checked, because a snapshot file has no cluster ID.",
      });
    });
  } catch (error) {
    throw wrapExpectedError(error);
  }
}

function storedPast(store: Store, description: string): Past {
  const read: PastReader = async (range) =>
    pb.decodeRangeResponse(store.range({ ...pb.createRangeRequest(), ...range }).body.slice());
  return { description, revision: store.revision, read };
}

/**
 * Whether a member writes the chain. A writer continues a chain only if its log contains the chain's
 * last entry. Equal IDs prove nothing, because a rebuilt cluster repeats them.
 */
async function continuesChain(session: Session, { name }: Chain): Promise<boolean> {
  try {
    const { members } = await clusterStatus(session);
    return members.some(({ backup }) => backup?.chain === name);
  } catch (error) {
    if (!(error instanceof CommandError || error instanceof ClientError)) throw error;
    session.note(`Cannot read the cluster's backup status: ${error.message}`);
    return false;
  }
}

async function livePast(client: Client, revision: number, prefix: Uint8Array) {
  try {
    const key = prefix.length === 0 ? new Uint8Array(1) : prefix;
    const { header } = await client.unary(kv.range, { key, revision, countOnly: true });
    const read: PastReader = (range) => client.unary(kv.range, { ...range, revision });
    const description = `revision ${revision} of the cluster's history`;
    return { description, revision, read, clusterId: header!.clusterId.toString(16) };
  } catch (error) {
    if (error instanceof ClientError && (error.code === "Compacted" || error.code === "FutureRev"))
      return null;
    throw error;
  }
}

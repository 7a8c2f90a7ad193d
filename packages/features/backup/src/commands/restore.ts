import {
  type Archive,
  BackupError,
  type Chain,
  describePoint,
  describeSource,
  MissingIdentityError,
  type OfflineStore,
  problemsOf,
  progressOf,
  type RestorePoint,
  selectPoint,
  withArchive,
  withState,
} from "@kvorum/archive";
import { systemTimers } from "@kvorum/base/system";
import { badArguments, count, type FlagSet } from "@kvorum/command-kit";
import { defineRun, type Session } from "@kvorum/feature-kit/command";
import { type RestoreTarget, readRestoreTarget, restore } from "@kvorum/offline";
import { readKeyspaceImage } from "@kvorum/store";
import { withCheckedObjects } from "../verify/verify.ts";
import { describeOwnerMismatch } from "./directory-owner.ts";
import { bindToState } from "./restored-cluster.ts";
import { readTarget } from "./target.ts";

/**
 * The safety margin for the revision bump. It exceeds the number of revisions that the old cluster
 * could have created after its last backup.
 */
const REVISION_MARGIN = 1_000_000_000;

const COPY_ADVICE =
  "Each member's directory has a different chain. Copy this archive to the hosts that cannot read it, and restore from the copy.";

export const run = defineRun((session) => {
  const { flags } = session;
  const wanted = readTarget(session);
  const givenBump = readBump(flags);
  return withArchive(session, async (archive) => {
    const target = await readRestoreTarget(flags);
    const { chains, point } = await selectPoint(session, archive, wanted);
    const newRevision = highestRevision(chains) + REVISION_MARGIN;
    const plan = [
      ...describeSource(archive, point),
      ...describeTarget(target, givenBump, newRevision),
    ];
    if (flags.bool("dry-run")) {
      const replayed = await rehearse(session, archive, point);
      if (!replayed)
        plan.push("Only checksums were verified; a replay needs --backup-age-identity-file.");
      const { chain, stop, warning } = point;
      session.print(
        {
          chain: chain.name,
          [stop.kind]: stop.value,
          dataDir: target.dataDirectory,
          warning,
          replayed,
        },
        plan,
      );
      return;
    }
    for (const line of plan) session.note(line);
    await withState(session, archive, point, async (state) => {
      const bumpRevision = givenBump ?? newRevision - state.revision;
      const { index, revision, store } = state;
      const cluster = bindToState(target.cluster, { index, digest: state.digest(), bumpRevision });
      await writeDataDirectory(session, state, { ...target, cluster }, bumpRevision);
      const { usersNodesCount } = store.keyspace;
      if (target.release?.servesV2 === false && usersNodesCount > 0) {
        session.note(
          `Omitted ${count(usersNodesCount, "v2 key")}, which etcd ${target.release.text} cannot store`,
        );
      }
      const ownerWarning = describeOwnerMismatch(target.dataDirectory, process.getuid?.());
      if (ownerWarning !== null) session.note(ownerWarning);
      const clusterId = cluster.clusterId.toString(16);
      const chain = point.chain.name;
      const revisionFlag =
        bumpRevision === 0 ? "--keep-revisions" : `--bump-revision ${bumpRevision}`;
      const others = [
        `Only members with the same state can join cluster ${clusterId}. Restore each other member with:`,
        `  --chain ${chain} --index ${index} ${revisionFlag}`,
        ...(archive.destination.url.startsWith("file:") ? [COPY_ADVICE] : []),
      ];
      session.print(
        {
          dataDir: target.dataDirectory,
          clusterId,
          chain,
          index,
          revision,
          bumpRevision,
          keys: store.keysCount,
          warning: point.warning,
        },
        [
          `Restored ${describePoint(state)} with ${count(store.keysCount, "key")} to ${target.dataDirectory}`,
          ...(target.cluster.members.length > 1 ? others : []),
        ],
      );
    });
  });
});

/**
 * Finds the corruption that would stop the restore. Returns false if only the checksums could be
 * verified, because the archive is encrypted and no private key was given.
 */
async function rehearse(session: Session, archive: Archive, point: RestorePoint): Promise<boolean> {
  try {
    return await withState(session, archive, point, async () => true);
  } catch (error) {
    if (!(error instanceof MissingIdentityError)) throw error;
    const context = { archive, onProgress: progressOf(session) };
    const [problem] = problemsOf(
      await withCheckedObjects(context, point.chain, session.terminal.wallMs()),
    );
    if (problem === undefined) return false;
    throw new BackupError(
      `${problem}; pass --backup-age-identity-file to check whether this affects the restore`,
    );
  }
}

/** Returns the amount of the revision bump, or null if it should be derived from the archive. */
function readBump(flags: FlagSet): number | null {
  const amount = flags.int("bump-revision");
  if (amount > BigInt(Number.MAX_SAFE_INTEGER))
    throw badArguments(`--bump-revision ${amount} is too large`);
  const isKept = flags.bool("keep-revisions");
  if (isKept && (amount > 0n || flags.bool("mark-compacted"))) {
    throw badArguments(
      "--keep-revisions cannot be combined with --bump-revision or --mark-compacted",
    );
  }
  return isKept || flags.isChanged("bump-revision") ? Number(amount) : null;
}

function highestRevision(chains: readonly Chain[]): number {
  return Math.max(...chains.map(({ end }) => end?.revision ?? 0));
}

function describeTarget(
  { cluster, dataDirectory }: RestoreTarget,
  bump: number | null,
  newRevision: number,
): string[] {
  const { name } = cluster.members.find(({ id }) => id === cluster.memberId)!;
  const members = cluster.members.map((member) => `${member.name}=${member.peerUrls.join(",")}`);
  const raised = bump === null ? `to ${newRevision}` : `by ${bump}`;
  return [
    `Restore to: ${dataDirectory}, as member ${name} of ${members.join(",")}`,
    `Revision:   ${bump === 0 ? "unchanged, with its history" : `raised ${raised} and marked compacted`}`,
  ];
}

async function writeDataDirectory(
  { progress }: Session,
  state: OfflineStore,
  target: RestoreTarget,
  bumpRevision: number,
) {
  const { backend } = state;
  const view = backend.openView();
  try {
    progress.begin(`writing ${target.dataDirectory}`, backend.sizeInUseBytes);
    await restore(
      { view, sizeBytes: backend.sizeBytes, keyspace: readKeyspaceImage(view) },
      {
        ...target,
        bumpRevision,
        timers: systemTimers,
        log() {},
        onProgress: (done) => progress.at(done),
      },
    );
  } finally {
    view.close();
  }
}

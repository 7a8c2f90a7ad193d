import {
  type Chain,
  compareAge,
  describePoint,
  hasArchive,
  type RestorePoint,
  selectPoint,
  type Target,
  withArchive,
  withState,
} from "@kvorum/archive";
import { bytesToText, textToBytes } from "@kvorum/base";
import { type Client, ClientError, kv } from "@kvorum/client";
import { badArguments, CommandError, count, ExitCode } from "@kvorum/command-kit";
import { defineRun, type PastReader, type Session } from "@kvorum/feature-kit/command";
import { etcdserverpb as pb } from "@kvorum/proto";
import { readTarget } from "./target.ts";
import {
  type Action,
  compareKeys,
  type Selection,
  type Step,
  writeSteps,
} from "./undelete-keys.ts";

/** The text output lists at most this many keys per action. The JSON output lists all keys. */
const LISTED_KEYS = 50;

const LABELS = {
  create: "create",
  revert: "revert",
  changed: "skip: has another value (see --overwrite)",
  leased: "skip: has a lease",
} as const;

interface Past {
  readonly description: string;
  readonly revision: number;
  readonly read: PastReader;
}

export const run = defineRun(
  async (session) => {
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
    return withPast(session, client, target, prefix, (past) =>
      undelete(session, client, past, selection),
    );
  },
  { positionals: [0, 1] },
);

/**
 * Runs `body` with the past state. The state is read from the cluster's MVCC history if it is still
 * available there, and from the archive otherwise. If the user specifies an archive, a revision is
 * looked up in that archive, because a restored cluster reuses revision numbers.
 */
async function withPast(
  session: Session,
  client: Client,
  target: Target,
  prefix: Uint8Array,
  body: (past: Past) => Promise<number>,
): Promise<number> {
  const namesArchive = session.flags.isChanged("from") || session.flags.string("chain") !== "";
  if (target.kind === "revision" && !namesArchive) {
    const live = await livePast(client, target.value, prefix);
    if (live !== null) return body(live);
    if (!hasArchive(session)) {
      const message = `the cluster's history does not contain revision ${target.value}; pass the archive with --from`;
      throw new CommandError(ExitCode.Error, message);
    }
  }
  return withArchive(session, async (archive) => {
    const { chains, point } = await selectPoint(session, archive, target);
    const time = point.timeMs === null ? "" : ` at ${new Date(point.timeMs).toISOString()}`;
    if (target.kind === "time" && isNewestChain(point, chains)) {
      const live = await livePast(client, point.revision!, prefix);
      if (live?.clusterId === point.chain.fulls[0].clusterId) {
        return body({ ...live, description: live.description + time });
      }
    }
    return withState(session, archive, point, (state) =>
      body({
        description: `${describePoint(state)} of chain ${point.chain.name}${time}`,
        revision: state.revision,
        read: async (range) =>
          pb.decodeRangeResponse(
            state.store.range({ ...pb.createRangeRequest(), ...range }).body.slice(),
          ),
      }),
    );
  });
}

/**
 * Whether the restore point is in the newest chain. After a restore, the cluster may reuse an older
 * chain's revision numbers for different writes.
 */
function isNewestChain({ chain }: RestorePoint, chains: readonly Chain[]): boolean {
  return chains.every(
    ({ fulls }) =>
      fulls === chain.fulls ||
      fulls[0] === undefined ||
      compareAge(fulls[0].chainStart, chain.end) < 0,
  );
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

async function undelete(
  session: Session,
  client: Client,
  past: Past,
  selection: Selection,
): Promise<number> {
  const keys: Record<Action, string[]> = {
    create: [],
    revert: [],
    changed: [],
    leased: [],
    unchanged: [],
  };
  let plannedRevision = 0;
  for await (const { steps, revision } of compareKeys(client, past.read, selection)) {
    for (const { action, key } of steps) keys[action].push(bytesToText(key));
    plannedRevision ||= revision;
    session.progress.show(
      `comparing keys: ${Object.values(keys).reduce((sum, { length }) => sum + length, 0)}`,
    );
  }
  const { unchanged, ...listed } = keys;
  const planned = new Set([...keys.create, ...keys.revert]);
  const plan = { revision: past.revision, ...listed, unchanged: unchanged.length };
  const blocks = planBlocks(past, keys);
  if (!session.flags.bool("apply") || planned.size === 0) {
    const advice =
      planned.size === 0
        ? "There is nothing to write."
        : "Nothing was written. Add --apply to carry out the plan.";
    session.print({ ...plan, written: 0, conflicts: [] }, [...blocks, advice]);
    return ExitCode.Success;
  }
  if (session.format !== "json") session.print(null, blocks);

  // The values are read again instead of being held in memory.
  const conflicts: string[] = [];
  let written = 0;
  const reverted = new Set(keys.revert);
  // A key that was deleted after the plan was made has no mod revision to compare.
  const isStale = ({ key, modRevision }: Step): boolean =>
    modRevision === 0 ? reverted.has(bytesToText(key)) : modRevision > plannedRevision;
  session.progress.begin("writing keys", planned.size);
  for await (const { steps } of compareKeys(client, past.read, selection)) {
    const due = steps.filter(
      ({ key, action }) => action !== "unchanged" && planned.has(bytesToText(key)),
    );
    const stale = due.filter(isStale);
    const current = due.filter((step) => !isStale(step));
    const failed = [...stale, ...(await writeSteps(client, current))];
    conflicts.push(...failed.map(({ key }) => bytesToText(key)));
    written += due.length - failed.length;
    session.progress.at(written);
  }
  session.print({ ...plan, written, conflicts }, [
    `Wrote ${count(written, "key")}.`,
    ...conflicts.map(
      (key) => `Skipped ${key}, which another client changed after the plan was made.`,
    ),
  ]);
  return conflicts.length === 0 ? ExitCode.Success : ExitCode.Error;
}

function planBlocks(past: Past, keys: Record<Action, string[]>) {
  const rows = (Object.keys(LABELS) as (keyof typeof LABELS)[]).flatMap((action) => {
    const names = keys[action].slice(0, LISTED_KEYS);
    const hidden = keys[action].length - names.length;
    return [...names, ...(hidden > 0 ? [`(${hidden} more; -w json lists all)`] : [])].map(
      (name) => [LABELS[action], name],
    );
  });
  const { create, revert, changed, leased, unchanged } = keys;
  return [
    `Source: ${past.description}`,
    ...(rows.length === 0 ? [] : [{ header: ["action", "key"], rows }]),
    `Plan: ${create.length} to create, ${revert.length} to revert, ${changed.length + leased.length} to skip, ${unchanged.length} unchanged.`,
  ];
}

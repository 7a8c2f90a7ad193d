/** `kvorum revert` */

import { textToBytes } from "@kvorum/base";
import { badArguments, CommandError, ExitCode } from "@kvorum/command-kit";
import { type Interval, ofKey, ofPrefix } from "@kvorum/feature-kit";
import {
  commandLine,
  connectionWords,
  defineRun,
  hidingWords,
  offerOrApply,
  parsePastTime,
  readKeys,
  readPlan,
  type Session,
  suggest,
} from "@kvorum/feature-kit/command";
import { type Client, ClientError } from "@kvorum/transport";
import { prefixHint } from "../prefix-hint.ts";
import { keepingNew, type PastPair, pairsBetween } from "./pairs.ts";
import { readableRevision, revisionsAt } from "./source-revision.ts";
import { pairsOfRuns, parseRuns, type Runs } from "./undo.ts";

type Source =
  | { readonly kind: "revision"; readonly revision: number }
  | { readonly kind: "time"; readonly time: string; readonly timeMs: number }
  | { readonly kind: "undo"; readonly runs: Runs };

interface Revert {
  readonly session: Session;
  readonly client: Client;
  readonly keys: Interval;
  /** The connection flags that printed commands repeat. */
  readonly connection: readonly string[];
}

/** The two states that a plan compares. */
interface Comparison {
  readonly title: string;
  readonly fields: object;
  /** The flags that select the same source state at any later time. */
  readonly flags: readonly string[];
  /** Null for `--undo --apply` without a plan, for which every later write is a conflict. */
  readonly planRevision: number | null;
  readonly sourceRevision: number;
  readonly pairs: AsyncIterable<PastPair>;
}

export const run = defineRun(
  async (session) => {
    const { args, flags } = session;
    if (args[0] === "" && !flags.bool("prefix"))
      throw badArguments("the key is empty; add --prefix for all keys");
    const keys = (flags.bool("prefix") ? ofPrefix : ofKey)(textToBytes(args[0]!));
    let source = readSource(session);
    const connection = connectionWords(session);
    const revert = { session, keys, connection, client: (await session.etcd()).client };
    try {
      const comparison = await comparisonOf(revert, source);
      // A backup could map the time to another revision than the one that is partly written.
      if (source.kind === "time")
        source = { kind: "revision", revision: comparison.sourceRevision };
      return await planAndApply(revert, comparison);
    } catch (error) {
      const isCompacted = error instanceof ClientError && error.code === "Compacted";
      throw isCompacted ? compactedError(revert, source) : error;
    }
  },
  { handlesInterrupt: true },
);

function readSource({ flags, terminal }: Session): Source {
  const [kind, other] = ["revision", "time", "undo"].filter((name) => flags.isChanged(name));
  if (kind === undefined) throw badArguments("pass --revision or --time; see 'kvorum history'");
  if (other !== undefined) throw badArguments(`--${kind} and --${other} cannot be combined`);
  for (const name of ["revision", "plan-revision"]) {
    if (flags.isChanged(name) && flags.counter(name) < 1)
      throw badArguments(`--${name} must be at least 1`);
  }
  if (kind === "revision") return { kind, revision: flags.counter(kind) };
  const text = flags.string(kind);
  if (kind === "undo") return { kind, runs: parseRuns(text) };
  if (flags.isChanged("plan-revision"))
    throw badArguments("--plan-revision needs --revision or --undo");
  const invalid = (reason: string) => badArguments(`--time ${JSON.stringify(text)} ${reason}`);
  const timeMs = parsePastTime(text, terminal.wallMs(), invalid);
  return { kind: "time", time: text, timeMs };
}

async function comparisonOf(revert: Revert, source: Source): Promise<Comparison> {
  const { session, client, keys } = revert;
  const { flags } = session;
  // This read is linearizable, so the member then knows the times of all earlier revisions.
  const { revision: current } = await readKeys(client, [{ key: keys.start }]);
  const checked = (revision: number): number => {
    if (revision <= current) return revision;
    const message = `revision ${revision} is in the future; the cluster is at ${current}`;
    throw new CommandError(ExitCode.Error, message);
  };
  const planRevision = checked(flags.counter("plan-revision") || current);
  if (source.kind === "undo") {
    const undo = flags.string("undo");
    if (planRevision < checked(source.runs.at(-1)![1]))
      throw badArguments("--plan-revision must not precede the revisions of --undo");
    const skipsUpTo =
      flags.bool("apply") && !flags.isChanged("plan-revision") ? null : planRevision;
    return {
      title: `Undoing the writes of revision ${undo}`,
      fields: { undo, planRevision: skipsUpTo ?? undefined },
      flags: ["--undo", undo],
      planRevision: skipsUpTo,
      sourceRevision: source.runs[0]![0] - 1,
      pairs: pairsOfRuns(session, client, keys, source.runs, skipsUpTo),
    };
  }
  const revision =
    source.kind === "time"
      ? Math.min(await certainRevision(revert, source), current)
      : checked(source.revision);
  if (planRevision < revision) throw badArguments("--plan-revision must not precede --revision");
  // For a prefix, a compaction has also discarded the keys that were deleted before it.
  const readable = flags.bool("prefix")
    ? revision
    : await readableRevision(session, client, keys.start, revision);
  return {
    title: `Reverting from revision ${planRevision} to revision ${revision}`,
    fields: { revision, planRevision },
    flags: ["--revision", `${revision}`],
    planRevision,
    sourceRevision: revision,
    pairs: pairsBetween(client, keys, readable, planRevision),
  };
}

async function certainRevision(revert: Revert, source: Source & { kind: "time" }) {
  const { session, client, keys } = revert;
  const possible = await revisionsAt(session, client, keys.start, source.time);
  if (possible === null || possible.oldest === null) throw compactedError(revert, source);
  const { oldest, newest } = possible;
  const doubt = newest > oldest ? ` Revisions up to ${newest} may also be that old.` : "";
  session.note(`Revision ${oldest} is certain to be no later than that time.${doubt}`);
  return oldest;
}

function compactedError({ session, connection }: Revert, source: Source): CommandError {
  const key = session.args[0]!;
  const isPrefix = session.flags.bool("prefix");
  if (source.kind === "undo") {
    // A backup restores a whole state, which would also roll back the writes of other revisions.
    const flags = ["--revision", `${source.runs[0]![0] - 1}`, "--from", "ARCHIVE", ...connection];
    const lines = [
      "the cluster's history does not reach back to that revision, so the keys that it wrote are unknown.",
      "The audit log, if enabled, names them. To recover one deleted key from a backup in ARCHIVE, run:",
      `  ${commandLine("backup undelete", isPrefix ? "KEY" : key, flags)}`,
      "If the key exists, add --overwrite, which also discards its later changes.",
    ];
    return new CommandError(ExitCode.Error, lines.join("\n"));
  }
  const point =
    source.kind === "time"
      ? ["--time", new Date(source.timeMs).toISOString()]
      : ["--revision", `${source.revision}`];
  const flags = [...point, "--overwrite", "--from", "ARCHIVE", ...connection];
  const command = isPrefix
    ? commandLine("backup undelete", null, ["--prefix", key, ...flags])
    : commandLine("backup undelete", key, flags);
  const newKeys = session.flags.bool("delete-new") ? " It does not delete new keys." : "";
  return new CommandError(
    ExitCode.Error,
    `the cluster's history does not reach back to that ${point[0]!.slice(2)}. With a backup in ARCHIVE, run:\n  ${command}\nReview its plan, which does not skip Consul's sessions and locked keys.${newKeys}`,
  );
}

function revertCommand({ session, connection }: Revert, flags: readonly string[]): string {
  const prefix = session.flags.bool("prefix") ? ["--prefix"] : [];
  const hiding = hidingWords(session);
  return commandLine("revert", session.args[0]!, [...prefix, ...hiding, ...flags, ...connection]);
}

async function planAndApply(revert: Revert, comparison: Comparison): Promise<number> {
  const { session, client } = revert;
  const { flags } = session;
  const { title, fields, pairs, planRevision } = comparison;
  const plan = await readPlan(session, flags.bool("delete-new") ? pairs : keepingNew(pairs), {
    command: "revert",
    title,
    fields,
    update: "revert",
    skips: { new: "created since; see --delete-new", changed: "written again since" },
    valueLines: Infinity,
  });
  if (plan.skipsDeletedJobs)
    session.note(
      "Jobs that have left a queue are not restored, because they may have finished. To restore deleted jobs, pass the revision of the deletion to --undo.",
    );
  const isEmpty = plan.groups.length === 0;
  const deletion = flags.bool("delete-new") ? ["--delete-new"] : [];
  const pin = planRevision === null ? [] : ["--plan-revision", `${planRevision}`];
  const applyCommand = revertCommand(revert, [...comparison.flags, ...pin, ...deletion, "--apply"]);
  if (flags.bool("apply") && !isEmpty && planRevision !== null && !flags.isChanged("plan-revision"))
    suggest(session, "If this revert is interrupted, finish it with:", applyCommand);
  const exitCode = await offerOrApply(session, client, plan, {
    async valuesOf(steps) {
      const reads = steps.map(({ key, source }) => ({ key, revision: source }));
      return (await readKeys(client, reads)).entries.map((entry) => entry?.value ?? null);
    },
    applyCommand,
    planCommand: revertCommand(revert, [...comparison.flags, ...deletion]),
    revertCommand: (undo) => revertCommand(revert, undo),
    done: { label: "Already reverted", field: "alreadyReverted" },
  });
  const hint =
    isEmpty && !flags.bool("prefix") ? await hintFor(revert, comparison, plan.compared) : null;
  if (hint !== null) session.note(hint);
  return exitCode;
}

/** Explains an empty plan for a single key, if one of two common mistakes has caused it. */
async function hintFor({ client, keys }: Revert, { sourceRevision }: Comparison, compared: number) {
  const key = keys.start;
  if (compared === 0)
    return (await prefixHint(client, key, sourceRevision)) ?? (await prefixHint(client, key));
  const [entry] = (await readKeys(client, [{ key }])).entries;
  if (entry?.modRevision !== sourceRevision) return null;
  return `Revision ${sourceRevision} wrote the current value. For the one before it, use --revision ${sourceRevision - 1}.`;
}

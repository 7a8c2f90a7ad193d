/** `kvorum revert` */

import { bytesToText, textToBytes } from "@kvorum/base";
import { type Client, ClientError } from "@kvorum/client";
import { badArguments, CommandError, count, ExitCode } from "@kvorum/command-kit";
import { type Interval, ofKey, ofPrefix } from "@kvorum/feature-kit";
import {
  canonicalTime,
  defineRun,
  parsePastTime,
  readKeys,
  type Session,
} from "@kvorum/feature-kit/command";
import { diffLines } from "../line-diff.ts";
import { prefixHint } from "../prefix-hint.ts";
import { applyGroup, groupSteps, Outcome } from "./apply.ts";
import { commandLine, connectionWords } from "./command-line.ts";
import {
  type Action,
  type Pair,
  pairsBetween,
  SKIPPING_ACTIONS,
  type Step,
  stepOf,
  WRITING_ACTIONS,
} from "./plan.ts";
import { revisionsAt } from "./source-revision.ts";
import { formatRuns, pairsOfRuns, parseRuns, type Runs } from "./undo.ts";

/** The text output lists at most this many keys per action. The JSON output lists all keys. */
const LISTED_KEYS = 128;

const LABELS: Record<Action, string> = {
  revert: "revert",
  create: "create",
  delete: "delete",
  new: "skip (created since; see --delete-new)",
  leased: "skip (has or had a lease)",
  consul: "skip (belongs to a Consul session)",
  changed: "skip (written again since)",
};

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
  readonly pairs: AsyncIterable<Pair>;
}

export const run = defineRun(
  async (session) => {
    const { args, flags } = session;
    if (args[0] === "" && !flags.bool("prefix"))
      throw badArguments("the key is empty; add --prefix for all keys");
    const keys = (flags.bool("prefix") ? ofPrefix : ofKey)(textToBytes(args[0]!));
    const source = readSource(session);
    const connection = connectionWords(session);
    const revert = { session, keys, connection, client: (await session.etcd()).client };
    try {
      return await planAndApply(revert, await comparisonOf(revert, source));
    } catch (error) {
      const isCompacted = error instanceof ClientError && error.code === "Compacted";
      throw isCompacted ? compactedError(revert, source) : error;
    }
  },
  { positionals: [1, 1], handlesInterrupt: true },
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
  return { kind: "time", time: canonicalTime(text), timeMs };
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
  return {
    title: `Reverting from revision ${planRevision} to revision ${revision}`,
    fields: { revision, planRevision },
    flags: ["--revision", `${revision}`],
    planRevision,
    sourceRevision: revision,
    pairs: pairsBetween(client, keys, revision, planRevision),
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
  return new CommandError(
    ExitCode.Error,
    `the cluster's history does not reach back to that ${point[0]!.slice(2)}. With a backup in ARCHIVE, run:\n  ${command}\nReview its plan, which does not skip Consul's sessions and locked keys.`,
  );
}

function revertCommand({ session, connection }: Revert, flags: readonly string[]): string {
  const prefix = session.flags.bool("prefix") ? ["--prefix"] : [];
  return commandLine("revert", session.args[0]!, [...prefix, ...flags, ...connection]);
}

/** Prints the differences while it compares, and returns the steps of each action. */
async function readPlan(session: Session, { title, pairs }: Comparison) {
  const actions = [...WRITING_ACTIONS, ...SKIPPING_ACTIONS];
  const steps = Object.fromEntries(actions.map((one) => [one, [] as Step[]])) as Record<
    Action,
    Step[]
  >;
  const show = (lines: readonly string[]) =>
    session.format !== "json" && session.print(null, lines);
  let compared = 0;
  let unchanged = 0;
  for await (const pair of pairs) {
    session.signal.throwIfAborted();
    if (compared++ === 0) show([title]);
    session.progress.show(`comparing keys: ${compared}`);
    const step = stepOf(pair, session.flags.bool("delete-new"));
    if (step === null) unchanged++;
    if (step === null || steps[step.action].push(step) > LISTED_KEYS) continue;
    const diff = WRITING_ACTIONS.some((action) => action === step.action)
      ? diffLines(pair.current?.value ?? null, pair.past?.value ?? null)
      : [];
    show([`${LABELS[step.action]} ${bytesToText(step.key)}`, ...diff.map((line) => `  ${line}`)]);
  }
  for (const action of actions) {
    const hidden = steps[action].length - LISTED_KEYS;
    if (hidden > 0) show([`${LABELS[action]} ${count(hidden, "more key")}; -w json lists all`]);
  }
  const skipped = SKIPPING_ACTIONS.flatMap((action) => steps[action]).length;
  const counts = WRITING_ACTIONS.map((action) => `${steps[action].length} to ${action}`);
  const groups = groupSteps(WRITING_ACTIONS.flatMap((action) => steps[action]));
  show([`Plan: ${counts.join(", ")}, ${skipped} to skip, ${unchanged} unchanged.`]);
  if (groups.length > 1)
    show([`The revert is not atomic: it takes ${groups.length} transactions.`]);
  const names = actions.map((action) => [action, steps[action].map(({ key }) => bytesToText(key))]);
  const json = { ...Object.fromEntries(names), unchanged, atomic: groups.length <= 1 };
  return { groups, compared, json };
}

async function planAndApply(revert: Revert, comparison: Comparison): Promise<number> {
  const { session, client } = revert;
  const { flags, progress } = session;
  const { groups, compared, json } = await readPlan(session, comparison);
  const plan = { ...comparison.fields, ...json };
  if (groups.length === 0) {
    session.print({ ...plan, written: 0, conflicts: [] }, ["There is nothing to write."]);
    const hint = flags.bool("prefix") ? null : await hintFor(revert, comparison, compared);
    if (hint !== null) session.note(hint);
    return ExitCode.Success;
  }
  const deletion = flags.bool("delete-new") ? ["--delete-new"] : [];
  const { planRevision } = comparison;
  const pin = planRevision === null ? [] : ["--plan-revision", `${planRevision}`];
  const applyCommand = revertCommand(revert, [...comparison.flags, ...pin, ...deletion, "--apply"]);
  if (!flags.bool("apply")) {
    session.print({ ...plan, written: 0, conflicts: [], applyCommand }, [
      "Nothing was written. To apply this plan, run:",
      `  ${applyCommand}`,
    ]);
    return ExitCode.Success;
  }
  if (planRevision !== null && !flags.isChanged("plan-revision")) {
    session.note("If this revert is interrupted, finish it with:");
    session.note(`  ${applyCommand}`);
  }
  const outcome = new Outcome();
  progress.begin("writing keys", groups.flat().length);
  try {
    for (const group of groups) {
      // An interruption waits for the pending transaction, so that the undo command includes it.
      session.signal.throwIfAborted();
      await applyGroup(client, group, groups.length === 1, outcome);
      progress.at(outcome.written);
    }
  } catch (error) {
    if (!session.signal.aborted)
      session.note("The revert failed, and its last transaction may or may not have been applied.");
    session.note("To finish the revert, run:");
    session.note(`  ${applyCommand}`);
    throw error;
  } finally {
    printOutcome(revert, plan, outcome);
  }
  if (outcome.conflicts.length === 0) return ExitCode.Success;
  session.note("For a new plan that shows the conflicting changes, run:");
  session.note(`  ${revertCommand(revert, [...comparison.flags, ...deletion])}`);
  return ExitCode.Error;
}

function printOutcome(revert: Revert, plan: object, outcome: Outcome): void {
  const { written, alreadyReverted, revisions, hasCreatedKeys } = outcome;
  const conflicts = outcome.conflicts.map(bytesToText);
  const undo = ["--undo", formatRuns(revisions), ...(hasCreatedKeys ? ["--delete-new"] : [])];
  const undoCommand = written === 0 ? undefined : revertCommand(revert, [...undo, "--apply"]);
  revert.session.print({ ...plan, written, alreadyReverted, conflicts, undoCommand }, [
    ...conflicts.map((key) => `Conflict: another client has since changed ${key}`),
    ...(alreadyReverted > 0 ? [`Already reverted: ${count(alreadyReverted, "key")}.`] : []),
    `Wrote ${count(written, "key")}.`,
    ...(undoCommand === undefined ? [] : ["To undo these writes, run:", `  ${undoCommand}`]),
  ]);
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

/** `kvorum import` */

import { bytesToText, textToBytes } from "@kvorum/base";
import {
  badArguments,
  CommandError,
  count,
  ExitCode,
  type FlagSet,
  type Run,
} from "@kvorum/command-kit";
import { ofPrefix, toRequest } from "@kvorum/feature-kit";
import {
  commandLine,
  connectionWords,
  defineRun,
  hasValue,
  hidingWords,
  maxWriteBytes,
  offerOrApply,
  type Pair,
  type Plan,
  printable,
  readKeys,
  readPlan,
  type Session,
  skipOf,
  writeBytes,
} from "@kvorum/feature-kit/command";
import { DIFFERS_EXIT_CODE } from "@kvorum/feature-kit/command-flags";
import { toBytes } from "@kvorum/key-formats/bytes";
import { type Client, ClientError, kv } from "@kvorum/transport";
import { CHOICES } from "../constants.ts";
import { namingPermission, namingPrefix } from "../denied.ts";
import { conflictsOf, pairsAt, type Value } from "./compare.ts";
import { PruneGuard } from "./prune-guard.ts";
import { readSource, type Source } from "./source.ts";
import { ValueGuard } from "./value-guard.ts";

/** A plan shows at most this many lines of one value. */
const VALUE_LINES = 40;
const LISTED_PROBLEMS = 128;

export const run: Run = (call) => {
  const { args, flags, terminal } = call;
  checkFlags(flags);
  // Reading blocks the thread, so it precedes the signal handlers, which would delay Ctrl+C.
  const source = args.length === 1 ? readSource(args[0]!, flags, terminal) : null;
  const options = { handlesInterrupt: true, promptsOnStderr: true };
  return defineRun((session) => importKeys(session, source!), options)(call);
};

export function checkFlags(flags: FlagSet): void {
  for (const [name, choices] of Object.entries(CHOICES)) {
    if (flags.isChanged(name) && !choices.includes(flags.string(name)))
      throw badArguments(`--${name} must be one of ${choices.join(", ")}`);
  }
  if (flags.isChanged("as-key")) {
    if (flags.string("as-key") === "") throw badArguments("--as-key needs a name");
    if (
      flags.bool("flatten") ||
      ["document", "format", "strip-prefix"].some((name) => flags.isChanged(name))
    )
      throw badArguments(
        "--as-key cannot be combined with --flatten, --document, --format or --strip-prefix",
      );
  }
  if (flags.bool("prune") && !flags.string("prefix").endsWith("/"))
    throw badArguments("--prune needs a --prefix that ends with a slash");
  if (flags.bool("check") && (flags.bool("apply") || flags.isChanged("plan-revision")))
    throw badArguments("--check cannot be combined with --apply or --plan-revision");
  for (const name of ["plan-revision", "document"]) {
    if (flags.isChanged(name) && flags.counter(name) < 1)
      throw badArguments(`--${name} must be at least 1`);
  }
}

async function importKeys(session: Session, source: Source): Promise<number> {
  const { flags } = session;
  const connection = connectionWords(session);
  const stale = (reason: string) =>
    new CommandError(
      ExitCode.Error,
      `${reason}, so nothing was written. For a new plan, run:\n  ${importLine(session, connection)}`,
    );
  if (flags.isChanged("source-digest") && flags.string("source-digest") !== source.digest)
    throw stale("conflict: the source has changed since the plan");
  for (const warning of source.warnings) session.note(warning);
  // This applies ETCDCTL_MAX_REQUEST_BYTES.
  const { credentials } = await session.connection();
  if (session.args[0] === "-" && flags.string("user") !== "" && credentials === null)
    throw badArguments("standard input holds the source, so pass the password in ETCDCTL_PASSWORD");
  checkSizes(source, maxWriteBytes(session));
  try {
    return await planAndApply(session, source, connection);
  } catch (error) {
    const isStale =
      error instanceof ClientError && (error.code === "Compacted" || error.code === "FutureRev");
    if (isStale) throw stale("the cluster's history does not contain the plan's revision");
    const access = flags.bool("apply") ? "read and write" : "read";
    const prefix = flags.string("prefix") || commonPrefix(source);
    if (prefix !== "") throw namingPrefix(error, prefix, access);
    throw namingPermission(
      error,
      `${access} each key of the source. Check whether --prefix is missing`,
    );
  }
}

function commonPrefix({ entries }: Source): string {
  const [first, last] = [[...(entries[0]?.key ?? "")], [...(entries.at(-1)?.key ?? "")]];
  const end = first.findIndex((char, at) => char !== last[at]);
  return (end < 0 ? first : first.slice(0, end)).join("");
}

export function checkSizes({ name, entries }: Source, maxBytes: number): void {
  for (const { key, value } of entries) {
    const excess = writeBytes(textToBytes(key), toBytes(value)) - maxBytes;
    if (excess <= 0) continue;
    const limit = Number((maxBytes / 2 ** 20).toPrecision(3));
    const message = `${name}: The value of "${key}" is ${excess} bytes too large for a request of ${limit} MiB. Split it, or pass the members' --max-request-bytes if that is higher.`;
    throw new CommandError(ExitCode.Error, printable(message));
  }
}

/** Returns a command that reads the same source in the same way. */
function importLine(session: Session, more: readonly string[]): string {
  const { args, flags } = session;
  const texts = ["prefix", "strip-prefix", "as-key", "format", "empty-values"].filter((name) =>
    flags.isChanged(name),
  );
  const bools = ["flatten", "prune"].filter((name) => flags.bool(name));
  return commandLine("import", args[0]!, [
    ...texts.flatMap((name) => [`--${name}`, flags.string(name)]),
    ...(flags.isChanged("document") ? ["--document", `${flags.counter("document")}`] : []),
    ...bools.map((name) => `--${name}`),
    ...hidingWords(session),
    ...more,
  ]);
}

async function planAndApply(session: Session, source: Source, connection: readonly string[]) {
  const { flags, signal } = session;
  const { client } = await session.etcd();
  const probe = source.entries.slice(0, 1).map(({ key }) => ({ key: textToBytes(key) }));
  const { revision } = await readKeys(client, probe);
  const planRevision = flags.counter("plan-revision") || revision;
  const pruned = flags.bool("prune") ? flags.string("prefix") : null;
  if (source.isEmptyPipe && !flags.bool("check"))
    await rejectOverwrite(source, pairsAt(client, source, null, planRevision));
  const values = new ValueGuard(source.isFromJsonFile);
  const pairs = values.observe(pairsAt(client, source, pruned, planRevision));
  const guard = pruned === null ? null : new PruneGuard(pruned);
  const plan = await readPlan(session, guard?.observe(pairs) ?? pairs, {
    command: "import",
    title: `Comparing ${source.name} with revision ${planRevision}`,
    fields: { planRevision, sourceDigest: source.digest },
    update: "update",
    skips: { kept: "its file was skipped" },
    valueLines: VALUE_LINES,
    nulls: source.nulls,
  });
  if (plan.skipsDeletedJobs)
    session.note(
      "The source has jobs of a queue, which may have finished. To add them again, import it without --prune.",
    );
  const matches = plan.groups.length === 0;
  const problems = await values.problems(session, client, plan);
  for (const problem of problems.slice(0, LISTED_PROBLEMS)) session.note(`Invalid: ${problem}`);
  if (problems.length > 0 && !flags.bool("check")) {
    session.print({ ...plan.json, problems }, []);
    throw new CommandError(
      ExitCode.Error,
      `${count(problems.length, "value")} cannot be imported, so nothing was written`,
    );
  }
  if (flags.bool("check")) {
    session.print({ ...plan.json, matches, ...(problems.length > 0 && { problems }) }, [
      `The cluster ${matches ? "matches" : "differs from"} the source.`,
    ]);
    return matches ? ExitCode.Success : DIFFERS_EXIT_CODE;
  }
  const applies = flags.bool("apply");
  const undo = applies && !matches ? await undoScope(session, client, plan) : null;
  const pin = ["--plan-revision", `${planRevision}`, "--source-digest", source.digest];
  const applyCommand = importLine(session, [...pin, "--apply", ...connection]);
  requireReview(session, guard?.warning(), plan, applyCommand);
  const hiding = hidingWords(session);
  const exitCode = await offerOrApply(session, client, plan, {
    valuesOf: async (steps) => steps.map((step) => step.source),
    applyCommand,
    stopsAtConflict: true,
    planCommand: importLine(session, connection),
    revertCommand: (words) =>
      commandLine("revert", undo!.key, [...undo!.flags, ...hiding, ...words, ...connection]),
    done: { label: "Already imported", field: "alreadyImported" },
    conflicts:
      applies && planRevision < revision
        ? await conflictsOf(plan, pairsAt(client, source, pruned, revision), signal)
        : [],
  });
  if (session.args[0] === "-" && !applies && !matches)
    session.note("Pipe the same input into that command.");
  return exitCode;
}

/** An empty pipe may create a key, but must not replace a value. */
async function rejectOverwrite({ name }: Source, pairs: AsyncIterable<Pair<Value>>): Promise<void> {
  for await (const pair of pairs) {
    if (!pair.current || hasValue(pair.current, pair.wanted) || skipOf(pair)) continue;
    const message = `${name} is empty or has only line endings, so the value of "${bytesToText(pair.key)}" was not replaced. To store an empty value, import an empty file, such as /dev/null.`;
    throw new CommandError(ExitCode.Error, printable(message));
  }
}

/** If there is a warning, prints it with the plan, and allows only the plan's pinned command to write. */
function requireReview(
  session: Session,
  warning: string | undefined,
  plan: Plan<Value>,
  applyCommand: string,
): void {
  const { flags } = session;
  if (!warning || (flags.isChanged("plan-revision") && flags.isChanged("source-digest"))) return;
  session.note(warning);
  if (!flags.bool("apply")) return;
  if (session.format === "json") session.print({ ...plan.json, applyCommand }, []);
  const input = session.args[0] === "-" ? " with the same input" : "";
  throw new CommandError(
    ExitCode.Error,
    `this plan needs a review, so nothing was written. If it is correct, run${input}:\n  ${applyCommand}`,
  );
}

/** Returns the argument and flags of a `kvorum revert` that covers the written keys and that the user may run. */
export async function undoScope(session: Session, client: Client, { groups }: Plan<Value>) {
  const keys = groups
    .flat()
    .map(({ key }) => key)
    .sort(Buffer.compare);
  const [first, last] = [keys[0]!, keys.at(-1)!];
  // A command-line argument cannot contain a zero byte.
  const end = first.findIndex((byte, at) => byte === 0 || byte !== last[at]);
  const common = bytesToText(end < 0 ? first : first.subarray(0, end));
  if (keys.length === 1 && end < 0) return { key: common, flags: [] };
  for (const key of [common.slice(0, common.lastIndexOf("/") + 1), common]) {
    try {
      await client.unary(kv.range, { ...toRequest(ofPrefix(textToBytes(key))), countOnly: true });
      return { key, flags: ["--prefix"] };
    } catch (error) {
      if (!(error instanceof ClientError && error.code === "PermissionDenied")) throw error;
    }
  }
  const scope = common === "" ? "all keys" : `the whole prefix "${common}"`;
  session.note(`To undo this import, a user needs permission to read ${scope}.`);
  return { key: common, flags: ["--prefix"] };
}

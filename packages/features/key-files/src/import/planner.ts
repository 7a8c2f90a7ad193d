/** Compares the sources of several prefixes with a cluster, as one plan, for `kvorum sync`. */

import { bytesToText, messageOf, textToBytes } from "@kvorum/base";
import { CommandError, ExitCode, FlagSet } from "@kvorum/command-kit";
import {
  commandLine,
  maxWriteBytes,
  offerOrApply,
  type Pair,
  readKeys,
  readPlan,
  type Session,
} from "@kvorum/feature-kit/command";
import { toBytes } from "@kvorum/key-formats/bytes";
import { type Client, ClientError } from "@kvorum/transport";
import { importCommand } from "../command.ts";
import { namingPrefix } from "../denied.ts";
import { conflictsOf, pairsAt, type Value } from "./compare.ts";
import { PruneGuard } from "./prune-guard.ts";
import { checkFlags, checkSizes, undoScope } from "./run.ts";
import { readSource, type Source } from "./source.ts";
import { isJson, putsOf, violationsOnMember } from "./value-guard.ts";

export interface ListedSource extends Source {
  readonly prefix: string;
}

/** @param words - the flags with which `kvorum import` would read the path, other than `--prefix`. */
export function readListedSource(
  session: Session,
  prefix: string,
  path: string,
  words: readonly string[],
): ListedSource {
  const flags = new FlagSet(importCommand.flags!);
  try {
    flags.parse([`--prefix=${prefix}`, `--prune=${session.flags.bool("prune")}`, ...words]);
    checkFlags(flags);
    const source = readSource(path, flags, session.terminal);
    checkSizes(source, maxWriteBytes(session));
    for (const warning of source.warnings) session.note(`${path}: ${warning}`);
    return { ...source, prefix };
  } catch (error) {
    const message = messageOf(error);
    const hint = /--(?!prune|max-)\w/.test(message)
      ? "\nIn kvorum.yaml, write such a flag as a field of the prefix, as in `flatten: true`."
      : "";
    throw new CommandError(ExitCode.Error, message + hint, error);
  }
}

export const valuesOf = (sources: readonly Source[]) =>
  sources.flatMap(({ entries }) =>
    entries.map(({ key, value }) => ({ key: textToBytes(key), value: toBytes(value) })),
  );

/** Returns whether a key belongs to a longer prefix that is listed too. */
function nestedIn({ prefix }: ListedSource, sources: readonly ListedSource[]) {
  const nested = sources.filter((one) => one.prefix !== prefix && one.prefix.startsWith(prefix));
  return (key: string): boolean => nested.some((one) => key.startsWith(one.prefix));
}

/** Returns the problems that do not depend on a cluster or a schema. */
export function problemsOf(sources: readonly ListedSource[]): string[] {
  return sources.flatMap((source) => {
    const isNested = nestedIn(source, sources);
    return source.entries.flatMap(({ key, value }) => {
      if (isNested(key)) return [`${source.name} has "${key}", which belongs to a longer prefix`];
      const isBroken = source.isFromJsonFile(key) && !isJson(key, toBytes(value));
      return isBroken ? [`the file of "${key}" is not valid JSON`] : [];
    });
  });
}

/** Prints the plan. Obeys `--prune` and `--plan-revision`. */
export async function planKeys(session: Session, client: Client, sources: readonly ListedSource[]) {
  const { flags, signal } = session;
  const guards = sources.map(({ prefix }) => new PruneGuard(prefix));
  async function* pairsOf(source: ListedSource, revision: number): AsyncGenerator<Pair<Value>> {
    const isNested = nestedIn(source, sources);
    const pruned = flags.bool("prune") ? source.prefix : null;
    try {
      for await (const pair of pairsAt(client, source, pruned, revision))
        if (!isNested(bytesToText(pair.key))) yield pair;
    } catch (error) {
      if (error instanceof ClientError && ["Compacted", "FutureRev"].includes(error.code)) {
        const message = "the cluster's history lacks the plan's revision, so nothing was changed";
        throw new CommandError(ExitCode.Error, message);
      }
      throw namingPrefix(error, source.prefix);
    }
  }
  async function* allPairs(revision: number): AsyncGenerator<Pair<Value>> {
    for (const [at, source] of sources.entries())
      yield* guards[at]!.observe(pairsOf(source, revision));
  }
  const { revision } = await readKeys(client, [{ key: textToBytes(sources[0]!.prefix) }]).catch(
    (error: unknown) => Promise.reject(namingPrefix(error, sources[0]!.prefix)),
  );
  const planRevision = flags.counter("plan-revision") || revision;
  const plan = await readPlan(session, allPairs(planRevision), {
    command: "sync",
    title: `Comparing the keys with revision ${planRevision}`,
    summary: "Keys",
    fields: {},
    update: "update",
    skips: { kept: "its file was skipped" },
    valueLines: 0,
    nulls: sources.flatMap(({ nulls }) => nulls),
  });
  const warnings = guards.flatMap((guard) => guard.warning("Check that prefix.") ?? []);
  const conflicts =
    planRevision < revision ? await conflictsOf(plan, allPairs(revision), signal) : [];
  return {
    planRevision,
    json: plan.json,
    /** The keys that the plan writes or deletes. */
    changed: new Set(plan.groups.flat().map(({ key }) => bytesToText(key))),
    puts: putsOf(plan),
    /** The reasons why the plan needs a review. */
    warnings,
    /** The keys that have changed since `--plan-revision`. */
    conflicts: conflicts.map(bytesToText),
    violationsOnMember: () => violationsOnMember(session, client, plan),
    /** Returns false after a conflict. */
    write: async (
      commands: { applyCommand: string; planCommand: string; connection: readonly string[] },
      report: (json: object, lines: readonly string[]) => void,
    ): Promise<boolean> => {
      const undo = await undoScope(session, client, plan);
      const exitCode = await offerOrApply(session, client, plan, {
        ...commands,
        valuesOf: async (steps) => steps.map((step) => step.source),
        stopsAtConflict: true,
        revertCommand: (words) =>
          commandLine("revert", undo.key, [...undo.flags, ...words, ...commands.connection]),
        done: { label: "Already written", field: "alreadyWritten" },
        report,
      });
      return exitCode === ExitCode.Success;
    },
  };
}

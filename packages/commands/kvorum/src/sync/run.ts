/** `kvorum sync` */

import { badArguments, CommandError, count, ExitCode } from "@kvorum/command-kit";
import {
  commandLine,
  connectionWords,
  defineRun,
  nonEnforcingMembers,
  type Session,
  suggest,
} from "@kvorum/feature-kit/command";
import { DIFFERS_EXIT_CODE } from "@kvorum/feature-kit/command-flags";
import { readFolder } from "./folder.ts";
import { planSync, type SyncPlan, show } from "./plan.ts";

const LISTED_PROBLEMS = 128;

export const run = defineRun(sync, { handlesInterrupt: true, promptsOnStderr: true });

interface Commands {
  /** Applies the printed plan. */
  readonly applyCommand: string;
  readonly planCommand: string;
  readonly connection: readonly string[];
}

async function sync(session: Session): Promise<number> {
  const { flags } = session;
  checkFlags(session);
  const directory = session.args[0]!;
  const connection = connectionWords(session);
  const line = (...words: string[]): string =>
    commandLine("sync", directory, [
      ...(flags.bool("prune") ? ["--prune"] : []),
      ...words,
      ...connection,
    ]);
  const reject = (json: object, reason: string, advice = ""): never => {
    session.print(json, []);
    throw new CommandError(ExitCode.Error, `${reason}, so nothing was changed${advice}`);
  };
  const rejectProblems = (json: object, problems: readonly string[]): void => {
    if (problems.length > 0) reject({ ...json, problems }, noteProblems(session, problems));
  };
  const replan = `. For a new plan, run:\n  ${line()}`;

  // This applies ETCDCTL_MAX_REQUEST_BYTES, which limits the size of a value.
  if (!flags.bool("offline")) await session.connection();
  const folder = readFolder(session, directory);
  if (flags.isChanged("source-digest") && flags.string("source-digest") !== folder.digest)
    reject({}, "conflict: the folder has changed since the plan", replan);
  rejectProblems({}, folder.problems);
  if (flags.bool("offline")) {
    session.print({ sourceDigest: folder.digest, problems: [] }, ["The folder is valid."]);
    return ExitCode.Success;
  }

  const plan = await planSync(session, folder);
  const { json, keys, matches } = plan;
  const conflicts = keys?.conflicts ?? [];
  for (const key of conflicts) session.note(`Conflict: another client has since changed ${key}`);
  if (conflicts.length > 0)
    reject({ ...json, keys: { ...json.keys, conflicts } }, "the plan is outdated", replan);
  rejectProblems(json, plan.problems);
  if (matches || flags.bool("check")) {
    const verdict = `The cluster ${matches ? "matches" : "differs from"} the folder.`;
    session.print({ ...json, matches }, [verdict]);
    return matches ? ExitCode.Success : DIFFERS_EXIT_CODE;
  }
  const pin = keys ? ["--plan-revision", `${keys.planRevision}`] : [];
  const applyCommand = line(...pin, "--source-digest", folder.digest, "--apply");
  const isPinned = flags.isChanged("plan-revision") && flags.isChanged("source-digest");
  const warnings = isPinned ? [] : (keys?.warnings ?? []);
  for (const warning of warnings) session.note(warning);
  if (!flags.bool("apply")) {
    const offer = ["Nothing was changed. To apply this plan, run:", `  ${applyCommand}`];
    session.print({ ...json, matches, applyCommand }, offer);
    return ExitCode.Success;
  }
  if (warnings.length > 0) {
    const advice = `. If it is correct, run:\n  ${applyCommand}`;
    reject({ ...json, applyCommand }, "this plan needs a review", advice);
  }
  return await apply(session, plan, { applyCommand, planCommand: line(), connection });
}

function checkFlags({ flags, args }: Session): void {
  if (args[0] === "") throw badArguments("the directory is empty; for the current one, write .");
  const modes = ["offline", "check", "apply"].filter((name) => flags.bool(name));
  if (modes.length > 1) throw badArguments(`--${modes[0]} cannot be combined with --${modes[1]}`);
  if (!flags.isChanged("plan-revision")) return;
  if (flags.bool("offline") || flags.bool("check"))
    throw badArguments(`--${modes[0]} cannot be combined with --plan-revision`);
  if (flags.counter("plan-revision") < 1) throw badArguments("--plan-revision must be at least 1");
}

/** Lists the problems, and returns their summary. */
function noteProblems(session: Session, problems: readonly string[]): string {
  for (const problem of problems.slice(0, LISTED_PROBLEMS)) session.note(`Invalid: ${problem}`);
  return `found ${count(problems.length, "invalid value")}`;
}

/**
 * Access comes first, so that a removed user cannot read the new values. The schemas precede the
 * values, which the earlier schemas may reject.
 */
async function apply(session: Session, plan: SyncPlan, commands: Commands): Promise<number> {
  const { client, access, schemas, keys } = plan;
  const result = { ...plan.json, applied: false, problems: [] as string[] };
  const resumable = async (work: () => Promise<unknown>): Promise<void> => {
    try {
      session.signal.throwIfAborted();
      await work();
    } catch (error) {
      suggest(session, "The sync is incomplete. To finish it, run:", commands.applyCommand);
      throw error;
    }
  };
  const accessSteps = [...(access?.steps ?? [])];
  const ownPassword = access?.endsLogin ? accessSteps.pop() : undefined;
  try {
    for (const step of accessSteps) await resumable(() => access!.carryOut(step));
    for (const step of schemas?.steps ?? []) await resumable(() => schemas!.carryOut(step));
    // An interrupted sync may have stored the schemas, so this does not depend on the steps.
    if (schemas) await resumable(() => awaitSchemas(session, client));
    if (keys && keys.changed.size > 0) {
      const isWritten = await keys.write(commands, (json, lines) => {
        result.keys = json;
        show(session, lines);
      });
      if (!isWritten) return ExitCode.Error;
    }
    // Another client may have written a value before its new schema took effect.
    if (schemas) await resumable(async () => (result.problems = await schemas.storedViolations()));
    if (ownPassword) await resumable(() => access!.carryOut(ownPassword));
    result.applied = true;
  } finally {
    session.print(result, []);
  }
  if (result.problems.length > 0) {
    const message = `the plan was applied, but the final check ${noteProblems(session, result.problems)}`;
    throw new CommandError(ExitCode.Error, message);
  }
  show(session, ["The cluster now matches the folder."]);
  return ExitCode.Success;
}

/** A member that is down does not stop a sync, because it applies the schemas before it serves again. */
async function awaitSchemas(session: Session, client: SyncPlan["client"]): Promise<void> {
  for (const { name, reason } of await nonEnforcingMembers(session, client, "schemas"))
    session.note(`Warning: ${name} ${reason}, so it has not confirmed the schemas.`);
}

/** `kvorum access import` */

import { badArguments, count, ExitCode } from "@kvorum/command-kit";
import {
  commandLine,
  connectionWords,
  defineRun,
  type Session,
  suggest,
} from "@kvorum/feature-kit/command";
import { DIFFERS_EXIT_CODE } from "@kvorum/feature-kit/command-flags";
import { planAccessFile, readAccessFile } from "./planner.ts";
import { stepJson, stepText } from "./steps.ts";

export const run = defineRun(importAccess, { promptsOnStderr: true });

async function importAccess(session: Session): Promise<number> {
  const { flags } = session;
  const path = session.args[0]!;
  const [prunes, checks, applies] = [flags.bool("prune"), flags.bool("check"), flags.bool("apply")];
  if (checks && applies) throw badArguments("--check cannot be combined with --apply");
  const words = [...(prunes ? ["--prune"] : []), "--apply", ...connectionWords(session)];
  const applyCommand = commandLine("access import", path, words);
  const file = readAccessFile(path);
  const { steps, carryOut } = await planAccessFile(session, await session.etcd(), file);
  const json = { steps: steps.map(stepJson) };
  const plan = [...steps.map(stepText), `Plan: ${count(steps.length, "change")}.`];
  if (checks) {
    const matches = steps.length === 0;
    session.print({ ...json, matches }, [
      ...plan,
      `The cluster ${matches ? "matches" : "differs from"} the file.`,
    ]);
    return matches ? ExitCode.Success : DIFFERS_EXIT_CODE;
  }
  if (!applies || steps.length === 0) {
    const offer =
      steps.length === 0
        ? []
        : ["Nothing was changed. To apply this plan, run:", `  ${applyCommand}`];
    session.print({ ...json, applied: 0, applyCommand }, [...plan, ...offer]);
    return ExitCode.Success;
  }

  if (session.format !== "json") session.print(null, plan);
  let applied = 0;
  try {
    for (const step of steps) {
      await carryOut(step);
      applied++;
    }
  } catch (error) {
    suggest(session, "The import is incomplete. To finish it, run:", applyCommand);
    throw error;
  } finally {
    session.print({ ...json, applied }, [`Applied ${count(applied, "change")}.`]);
  }
  return ExitCode.Success;
}

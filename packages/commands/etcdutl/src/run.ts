/**
 * Runs etcdutl: parses the arguments, dispatches the command and returns an exit code. The parser
 * is shared with etcdctl, except that usage errors are printed twice and an unknown subcommand
 * prints help. Environment variables are ignored.
 */

import { quoteText } from "@kvorum/base";
import {
  type Command,
  type CommandCall,
  CommandError,
  commandHelp,
  ExitCode,
  FlagError,
  FlagSet,
  type FlagSpec,
  findCommand,
  firstPositional,
  helpFlag,
  type Run,
  suggestions,
  type Terminal,
  usageText,
} from "@kvorum/command-kit";
import { root } from "./command-table.ts";
import { FrameworkError } from "./framework-error.ts";
import { globalFlags } from "./global-flags.ts";

/** Returns the exit code. Never throws for user errors. */
export async function run(words: readonly string[], terminal: Terminal): Promise<number> {
  const { path, words: rest } = findCommand(root, words, flagsOf);
  const command = path[path.length - 1]!;
  if (path.length === 1) {
    const at = firstPositional(rest, flagsOf(path));
    if (at >= 0) return unknownCommand(rest[at]!, terminal);
  }
  const flags = new FlagSet([...flagsOf(path), ...(command.flags ?? [])]);
  let args: readonly string[];
  try {
    args = command.takesRawWords === true ? rest : flags.parse(rest);
  } catch (error) {
    if (!(error instanceof FlagError)) throw error;
    return frameworkFailure(error, path, terminal);
  }
  if (flags.bool("help") || command.load === undefined) {
    terminal.writeOut(commandHelp(path));
    return ExitCode.Success;
  }
  return await execute(await command.load(), { path, args, flags, inheritedFlags: [], terminal });
}

async function execute(runCommand: Run, call: CommandCall): Promise<number> {
  try {
    return await runCommand(call);
  } catch (error) {
    if (error instanceof FrameworkError) return frameworkFailure(error, call.path, call.terminal);
    if (!(error instanceof CommandError)) throw error;
    if (error.message !== "") call.terminal.writeError(`Error: ${error.message}\n`);
    return error.exitCode;
  }
}

function frameworkFailure(error: Error, path: readonly Command[], terminal: Terminal): number {
  const text = `Error: ${error.message}\n`;
  terminal.writeError(`${text}${usageText(path)}\n${text}`);
  return ExitCode.Error;
}

function unknownCommand(name: string, terminal: Terminal): number {
  const text = `Error: unknown command ${quoteText(name)} for "etcdutl"`;
  const similar = suggestions(root.subcommands!, name);
  const block =
    similar.length === 0
      ? ""
      : `\n\nDid you mean this?\n${similar.map((candidate) => `\t${candidate}\n`).join("")}`;
  const run = "Run 'etcdutl --help' for usage.";
  terminal.writeError(`${text}${block}\n${run}\n${text}${block}\n`);
  return ExitCode.Error;
}

/** The flags recognized at this level while the subcommand is still being resolved. */
function flagsOf(path: readonly Command[]): readonly FlagSpec[] {
  return [...globalFlags, helpFlag, ...path.slice(1).flatMap((level) => level.groupFlags ?? [])];
}

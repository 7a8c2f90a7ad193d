/** Resolves a command line against a command table and runs the command. */

import { quoteText } from "@kvorum/base";
import type { Command } from "./command.ts";
import { findCommand, firstPositional, suggestions } from "./command-lookup.ts";
import { badArguments, CommandError, ExitCode } from "./exit.ts";
import { FlagError, FlagSet, type FlagSpec } from "./flags.ts";
import { pathName, usageText } from "./help.ts";
import { helpFlag } from "./help-flag.ts";
import { surplusProblem } from "./positionals.ts";
import type { Terminal } from "./terminal.ts";

export interface Tool {
  readonly root: Command;
  /** The flags that every command accepts. */
  readonly globalFlags: readonly FlagSpec[];
  readonly help: (path: readonly Command[]) => string;
  readonly unknownCommandExitCode: number;
  readonly flagErrorExitCode: number;
  /** Whether a usage error is printed again after the usage text (docs/spec/etcdutl.md 1). */
  readonly repeatsUsageErrors?: boolean;
}

/**
 * Returns the exit code. Never throws for user errors.
 * @param fallback - called before a usage error is printed. It may run the command line in another
 *   way and return the exit code.
 */
export async function dispatch(
  tool: Tool,
  words: readonly string[],
  terminal: Terminal,
  fallback?: () => Promise<number | undefined>,
): Promise<number> {
  const inherited = (path: readonly Command[]) => [
    ...tool.globalFlags,
    ...path.flatMap((level) => level.groupFlags ?? []),
  ];
  const flagsOf = (path: readonly Command[]) => [...inherited(path), helpFlag];
  const { path, words: rest } = findCommand(tool.root, words, flagsOf);
  const command = path[path.length - 1]!;
  const writeUsageError = (message: string, usage: string): void => {
    const line = `Error: ${message}\n`;
    terminal.writeError(`${line}${usage}\n${tool.repeatsUsageErrors ? line : ""}`);
  };
  const flags = new FlagSet([...flagsOf(path), ...(command.flags ?? [])]);
  if (command.load === undefined) {
    const at = firstPositional(rest, flagsOf(path));
    if (at >= 0) {
      // An unknown subcommand alone must not select another tool.
      const exitCode = path.length > 1 && canParse(flags, rest) ? undefined : await fallback?.();
      if (exitCode !== undefined) return exitCode;
      writeUsageError(
        unknownCommandText(path, rest[at]!),
        `Run '${pathName(path)} --help' for usage.`,
      );
      return tool.unknownCommandExitCode;
    }
  }
  let isParsed = false;
  try {
    const args = command.takesRawWords === true ? rest : flags.parse(rest);
    isParsed = true;
    if (!flags.bool("help") && command.takesRawWords !== true) {
      const problem = surplusProblem(command.positionals, args, rest);
      if (problem !== null) throw badArguments(command.surplusMessage?.(args) ?? problem);
    }
    if (flags.bool("help") || command.load === undefined) {
      terminal.writeOut(tool.help(path));
      return ExitCode.Success;
    }
    const run = await command.load();
    return await run({ path, args, flags, inheritedFlags: inherited(path), terminal });
  } catch (error) {
    if (error instanceof FlagError) {
      const exitCode = isParsed ? undefined : await fallback?.();
      if (exitCode !== undefined) return exitCode;
      writeUsageError(error.message, usageText(path));
      return tool.flagErrorExitCode;
    }
    if (!(error instanceof CommandError)) throw error;
    if (error.message !== "") terminal.writeError(`Error: ${error.message}\n`);
    return error.exitCode;
  }
}

function canParse(flags: FlagSet, words: readonly string[]): boolean {
  try {
    flags.parse(words);
    return true;
  } catch (error) {
    if (error instanceof FlagError) return false;
    throw error;
  }
}

function unknownCommandText(path: readonly Command[], name: string): string {
  const parent = pathName(path);
  const similar = suggestions(path[path.length - 1]!.subcommands ?? [], name);
  const block =
    similar.length === 0
      ? ""
      : `\n\nDid you mean this?\n${similar.map((candidate) => `\t${candidate}\n`).join("")}`;
  return `unknown command ${quoteText(name)} for "${parent}"${block}`;
}

/**
 * Implements `__complete`, which completes the last argument of a command line using cobra's
 * protocol. Each output line has one candidate, a tab and the candidate's description. The last
 * line has a colon and a directive number. When completing `--flag=value`, the candidates contain
 * only the value.
 */

import type { Command } from "./command.ts";
import { awaitsValue, findCommand } from "./command-lookup.ts";
import type { FlagSpec } from "./flags.ts";
import { helpFlag } from "./help-flag.ts";

/** Directives for the last line: whether the shell may offer file names. */
const FILES = 0;
const NO_FILES = 4;

type Candidate = readonly [word: string, description: string];

/** @param globalFlags - the flags that every command accepts */
export function completionResponse(
  root: Command,
  words: readonly string[],
  globalFlags: readonly FlagSpec[],
): string {
  const current = words[words.length - 1] ?? "";
  const before = words.slice(0, -1);
  const groupFlags = (levels: readonly Command[]): readonly FlagSpec[] =>
    levels.flatMap((level) => level.groupFlags ?? []);
  const { path, words: others } = findCommand(root, before, (levels) => [
    ...globalFlags,
    helpFlag,
    ...groupFlags(levels),
  ]);
  const command = path[path.length - 1]!;
  const flags = [...(command.flags ?? []), ...groupFlags(path), ...globalFlags, helpFlag];

  if (before.includes("--")) return respond([], "", FILES);
  const glued = /^(--?[^=]+)=(.*)$/s.exec(current);
  if (glued !== null || awaitsValue(before, flags)) {
    const [name, value] = glued === null ? [before[before.length - 1]!, current] : glued.slice(1);
    const flag = flags.find((one) => name === `--${one.name}` || name === `-${one.shorthand}`);
    return respond(undescribed(flag?.choices), value!, flag?.choices ? NO_FILES : FILES);
  }
  if (current.startsWith("-")) {
    return respond(
      flags.map(({ name, usage }) => [`--${name}`, usage]),
      current,
      NO_FILES,
    );
  }
  if (command.choices !== undefined && others.length === 0) {
    return respond(undescribed(command.choices), current, NO_FILES);
  }
  const subcommands = (command.subcommands ?? [])
    .filter(({ isHidden }) => isHidden !== true)
    .map(({ name, summary }) => [name, summary] as const);
  return respond(subcommands, current, command.subcommands === undefined ? FILES : NO_FILES);
}

function undescribed(words: readonly string[] = []): Candidate[] {
  return words.map((word) => [word, ""]);
}

function respond(candidates: readonly Candidate[], start: string, directive: number): string {
  const lines = candidates
    .filter(([word]) => word.startsWith(start))
    .map(([word, description]) => (description === "" ? word : `${word}\t${description}`));
  return `${[...lines, `:${directive}`].join("\n")}\n`;
}

/**
 * Finds the command that a command line refers to. A name may be shortened to any unambiguous
 * prefix, and flags may precede it. As in cobra, a flag that is unknown at the current level is
 * assumed to take a value, because its type is not known yet.
 */

import { isWithinEdits } from "@kvorum/base";
import type { Command } from "./command.ts";
import type { FlagSpec } from "./flags.ts";

export interface Lookup {
  /** The commands from the root down to the resolved command. */
  readonly path: readonly [Command, ...Command[]];
  /** The arguments that remain after the command names are removed. */
  readonly words: readonly string[];
}

/** @param flagsOf - returns the flags that are allowed at each level */
export function findCommand(
  root: Command,
  words: readonly string[],
  flagsOf: (path: readonly Command[]) => readonly FlagSpec[],
): Lookup {
  const path: [Command, ...Command[]] = [root];
  let rest = words;
  for (;;) {
    const command = path[path.length - 1]!;
    const at = firstPositional(rest, flagsOf(path));
    if (at < 0) break;
    const next = match(command.subcommands ?? [], rest[at]!);
    if (next === null) break;
    path.push(next);
    rest = [...rest.slice(0, at), ...rest.slice(at + 1)];
  }
  return { path, words: rest };
}

function match(commands: readonly Command[], name: string): Command | null {
  const exact = commands.find((command) => command.name === name);
  if (exact !== undefined) return exact;
  const matches = commands.filter((command) => command.name.startsWith(name));
  return matches.length === 1 ? matches[0]! : null;
}

/** Returns the index of the first argument that is neither a flag nor a flag's value, or -1. */
export function firstPositional(words: readonly string[], flags: readonly FlagSpec[]): number {
  for (let i = 0; i < words.length; i++) {
    const word = words[i]!;
    if (word === "--") return -1;
    if (word.startsWith("--")) {
      if (!word.includes("=") && !isBool(flags, (flag) => flag.name === word.slice(2))) i++;
    } else if (word.startsWith("-")) {
      if (
        word.length === 2 &&
        !word.includes("=") &&
        !isBool(flags, (flag) => flag.shorthand === word[1])
      ) {
        i++;
      }
    } else if (word !== "") return i;
  }
  return -1;
}

/** Whether the last argument is a flag that expects a value to follow. */
export function awaitsValue(words: readonly string[], flags: readonly FlagSpec[]): boolean {
  const word = words[words.length - 1] ?? "";
  const flag = flags.find(
    ({ name, shorthand }) =>
      word === `--${name}` || (shorthand !== undefined && word === `-${shorthand}`),
  );
  return flag !== undefined && flag.type !== "bool";
}

function isBool(flags: readonly FlagSpec[], matches: (flag: FlagSpec) => boolean): boolean {
  return flags.find(matches)?.type === "bool";
}

const SUGGESTION_DISTANCE = 2;

/** Returns the command names to suggest for a mistyped name. */
export function suggestions(commands: readonly Command[], typed: string): string[] {
  const lower = typed.toLowerCase();
  return commands
    .filter((command) => command.isHidden !== true)
    .map((command) => command.name)
    .filter((name) => isWithinEdits(lower, name, SUGGESTION_DISTANCE) || name.startsWith(lower));
}

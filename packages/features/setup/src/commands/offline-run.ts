/** Error reporting and flags that the subcommands share. */

import { resolve } from "node:path";
import {
  badArguments,
  CommandError,
  ExitCode,
  type FlagSet,
  invalidInput,
  type Run,
} from "@kvorum/command-kit";
import { defineRun, printable, type Session } from "@kvorum/feature-kit/command";
import { TlsInputError } from "@kvorum/net";
import { goErrorText } from "@kvorum/telemetry";

export const MAX_DAYS = 36_500;

/** Like `defineRun`, but also reports unusable files and failed system calls as user errors. */
export function defineOfflineRun(
  body: (session: Session) => Promise<number | undefined> | Promise<void>,
): Run {
  return defineRun(async (session) => {
    try {
      return (await body(session)) ?? ExitCode.Success;
    } catch (error) {
      if (error instanceof TlsInputError) throw invalidInput(error.message);
      if (!(error instanceof Error && "syscall" in error)) throw error;
      throw new CommandError(ExitCode.IO, goErrorText(error), error);
    }
  });
}

export function daysFlag(flags: FlagSet): number {
  const days = flags.counter("days");
  if (days < 1 || days > MAX_DAYS) throw badArguments(`--days must be from 1 to ${MAX_DAYS}`);
  return days;
}

/** Reads a flag whose value appears in the printed commands, which must be safe to paste. */
export function textFlag(flags: FlagSet, name: string): string {
  const value = flags.string(name);
  if (printable(value) !== value) throw badArguments(`--${name} has unprintable characters`);
  if (value === "" && flags.isChanged(name)) throw badArguments(`--${name} must not be empty`);
  return value;
}

/** Like `textFlag`, but makes a path absolute if a command could read it as a flag or a host. */
export function pathFlag(flags: FlagSet, name: string): string {
  return safePath(textFlag(flags, name));
}

export function safePath(path: string): string {
  return /^(\.\/)*-|:/.test(path) ? resolve(path) : path;
}

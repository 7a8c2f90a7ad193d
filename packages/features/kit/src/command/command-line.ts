/** Builds the commands that a plan prints for the user to paste. */

import { bytesToHex, shellWord, textToBytes } from "@kvorum/base";
import { globalFlags } from "./flags.ts";
import { printable } from "./output.ts";
import type { Session } from "./session.ts";

const OMITTED_FLAGS = ["password", "auth-jwt-token", "write-out", "debug"];

/** Quotes a word. Unprintable bytes become the `$'\xNN'` escapes of Bash, Zsh and POSIX.1-2024. */
function quote(word: string): string {
  if (printable(word) === word) return shellWord(word);
  const escapeBytes = (text: string) => bytesToHex(textToBytes(text)).replace(/../g, "\\x$&");
  return `$'${word.replace(/[^\w/.-]/gu, escapeBytes)}'`;
}

/**
 * Returns the connection flags on the command line, without secrets. Call it before connecting,
 * which sets more flags from the environment.
 */
export function connectionWords({ flags }: Session): string[] {
  return globalFlags
    .filter(({ name }) => flags.isChanged(name) && !OMITTED_FLAGS.includes(name))
    .map((spec) => {
      const value = spec.type === "list" ? flags.list(spec.name).join() : flags.text(spec);
      return `--${spec.name}=${spec.name === "user" ? value.split(":")[0] : value}`;
    });
}

/** @param key - the positional argument, or null if there is none. */
export function commandLine(name: string, key: string | null, flags: readonly string[]): string {
  let words = key === null ? flags : [key, ...flags];
  if (key !== "-" && key?.startsWith("-")) words = [...flags, "--", key];
  return `kvorum ${name} ${words.map(quote).join(" ")}`;
}

/** Prints a command to stderr, after a line that explains it. */
export function suggest(session: Session, explanation: string, command: string): void {
  session.note(explanation);
  session.note(`  ${command}`);
}

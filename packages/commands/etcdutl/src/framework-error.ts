/**
 * A command-line usage error, as opposed to a failure while running a command. etcdutl prints it
 * twice, before and after the usage text (docs/spec/etcdutl.md 1).
 */

import type { CommandCall } from "@kvorum/command-kit";

export class FrameworkError extends Error {
  override readonly name = "FrameworkError";
}

/** @throws FrameworkError if any of the flags is not set. */
export function requireFlags(call: CommandCall, names: readonly string[]): void {
  const missing = names.filter((name) => !call.flags.isChanged(name));
  if (missing.length === 0) return;
  const list = missing.map((name) => `"${name}"`).join(", ");
  throw new FrameworkError(`required flag(s) ${list} not set`);
}

/** @throws FrameworkError unless there are exactly `count` positionals. */
export function requireArguments(call: CommandCall, count: number): void {
  if (call.args.length === count) return;
  throw new FrameworkError(`accepts ${count} arg(s), received ${call.args.length}`);
}

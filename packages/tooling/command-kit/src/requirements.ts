/** Checks of a parsed command line. `dispatch` prints their errors with the usage text. */

import type { CommandCall } from "./command.ts";
import { FlagError } from "./flags.ts";

/** @throws FlagError if any of the flags is not set. */
export function requireFlags(call: CommandCall, names: readonly string[]): void {
  const missing = names.filter((name) => !call.flags.isChanged(name));
  if (missing.length === 0) return;
  const list = missing.map((name) => `"${name}"`).join(", ");
  throw new FlagError(`required flag(s) ${list} not set`);
}

/** @throws FlagError unless there are exactly `count` positionals. */
export function requireArguments(call: CommandCall, count: number): void {
  if (call.args.length === count) return;
  throw new FlagError(`accepts ${count} arg(s), received ${call.args.length}`);
}

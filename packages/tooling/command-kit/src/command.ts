/** Command definitions, which are available without loading the implementation. */

import type { FlagSet, FlagSpec } from "./flags.ts";
import type { Terminal } from "./terminal.ts";

/** A parsed command line. */
export interface CommandCall {
  /** The commands from the root down to the invoked command. */
  readonly path: readonly [Command, ...Command[]];
  /** Positional arguments. */
  readonly args: readonly string[];
  readonly flags: FlagSet;
  /** Flags that fall back to environment variables if they are not set on the command line. */
  readonly inheritedFlags: readonly FlagSpec[];
  readonly terminal: Terminal;
}

/** Runs a command and returns its exit code. Throws CommandError for every expected failure. */
export type Run = (call: CommandCall) => Promise<number>;

export interface Command {
  readonly name: string;
  /**
   * Declares the positional arguments, for the help text and for the check that rejects a surplus:
   * `<required>`, `[optional]`, and `...` for any number. Absent if the command takes none.
   */
  readonly positionals?: string;
  /** Replaces the standard message for surplus arguments with the one that etcd prints. */
  readonly surplusMessage?: (args: readonly string[]) => string;
  /** Allowed values of the only positional argument, for shell completion. */
  readonly choices?: readonly string[];
  /** A one-line description of the command, without a final period. */
  readonly summary: string;
  /** The heading under which the help lists the command. Sections keep the order of the table. */
  readonly section?: string;
  /** Extra lines for the help text. */
  readonly notes?: string;
  readonly flags?: readonly FlagSpec[];
  /** Flags of a group that its subcommands inherit. */
  readonly groupFlags?: readonly FlagSpec[];
  readonly subcommands?: readonly Command[];
  /** Loads the implementation. Absent for a command group. */
  readonly load?: () => Promise<Run>;
  /** Disables flag parsing: all arguments after the command name are passed through unchanged. */
  readonly takesRawWords?: boolean;
  /** Not shown in lists. */
  readonly isHidden?: boolean;
}

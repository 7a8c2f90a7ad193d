/** Types that define a v2 etcdctl command. */

import type { OptionSpec, Options } from "./options.ts";
import type { Session } from "./session.ts";

export interface Call {
  readonly session: Session;
  /** The global options. */
  readonly globals: Options;
  readonly options: Options;
  readonly args: readonly string[];
}

/**
 * Runs a command and returns its exit code.
 * @throws Failure
 */
export type Run = (call: Call) => Promise<number>;

export interface V2Command {
  readonly name: string;
  readonly help: string;
  /** Declares the positional arguments, like `positionals` in the v3 command table. */
  readonly usage?: string;
  readonly options?: readonly OptionSpec[];
  /** Loads the implementation. Absent for a command group. */
  readonly load?: () => Promise<Run>;
  readonly subcommands?: readonly V2Command[];
  /**
   * If true, option parsing stops at the first positional argument, because the remaining arguments
   * are another program's command line.
   */
  readonly hasInnerCommand?: boolean;
}

/** Runs a subcommand of `kvorum`, from arguments to an exit code. */

import {
  type Command,
  commandHelp,
  dispatch,
  ExitCode,
  optionsText,
  type Terminal,
} from "@kvorum/command-kit";
import { globalFlags } from "@kvorum/feature-kit/command-flags";
import { root } from "./command-table.ts";

const UNKNOWN_COMMAND_EXIT_CODE = 2;

/** Never throws for user errors. */
export async function run(
  words: readonly string[],
  terminal: Terminal,
  table: Command = root,
): Promise<number> {
  if (words.length === 0) {
    terminal.writeError(help([table]));
    return UNKNOWN_COMMAND_EXIT_CODE;
  }
  const tool = {
    root: table,
    globalFlags,
    help,
    unknownCommandExitCode: UNKNOWN_COMMAND_EXIT_CODE,
    flagErrorExitCode: ExitCode.BadArguments,
  };
  return await dispatch(tool, words[0] === "help" ? [...words.slice(1), "-h"] : words, terminal);
}

function help(path: readonly Command[]): string {
  const footer =
    path.length === 1
      ? `${optionsText(globalFlags)}\nThey are etcdctl's options, and its ETCDCTL_* variables apply.\n`
      : "Run 'kvorum --help' for the global options: --endpoints, --user, --cacert, -w json and others.\n";
  return `${commandHelp(path)}\n${footer}`;
}

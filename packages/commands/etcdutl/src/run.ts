/**
 * Runs etcdutl: parses the arguments, dispatches the command and returns an exit code. The parser
 * is shared with etcdctl, except that usage errors are printed twice. Environment variables
 * are ignored.
 */

import { commandHelp, dispatch, ExitCode, type Terminal, type Tool } from "@kvorum/command-kit";
import { root } from "./command-table.ts";

const etcdutl: Tool = {
  root,
  // The root declares them as its group flags, so that the help of every command lists them.
  globalFlags: [],
  help: commandHelp,
  unknownCommandExitCode: ExitCode.Error,
  flagErrorExitCode: ExitCode.Error,
  repeatsUsageErrors: true,
};

/** Returns the exit code. Never throws for user errors. */
export function run(words: readonly string[], terminal: Terminal): Promise<number> {
  return dispatch(etcdutl, words, terminal);
}

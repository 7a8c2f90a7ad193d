/**
 * Runs etcdctl on the given arguments and returns an exit code. It accesses the process only
 * through the Terminal.
 */

import { dispatch, ExitCode, helpText, type Terminal, type Tool } from "@kvorum/command-kit";
import { API_VARIABLE, globalFlags } from "@kvorum/connection/flags";
import { root } from "./command-table.ts";
import { hasV2Command } from "./v2/command-names.ts";

const etcdctl: Tool = {
  root,
  globalFlags,
  help: helpText,
  unknownCommandExitCode: ExitCode.Error,
  flagErrorExitCode: ExitCode.Error,
};

/** Runs a command line and returns its exit code. Never throws for user errors. */
export async function run(words: readonly string[], terminal: Terminal): Promise<number> {
  const apiVersion = terminal.env[API_VARIABLE] ?? "";
  if (apiVersion === "2" || (apiVersion === "" && hasV2Command(words))) {
    const { runV2 } = await import("./v2/run.ts");
    return await runV2(words, terminal);
  }
  if (apiVersion !== "" && apiVersion !== "3") {
    terminal.writeError(`unsupported API version ${apiVersion}\n`);
    return ExitCode.Error;
  }
  return await dispatch(etcdctl, words, terminal, async () => {
    if (apiVersion !== "") return undefined;
    const { runIfV2 } = await import("./v2/implicit-selection.ts");
    return await runIfV2(etcdctl, words, terminal);
  });
}

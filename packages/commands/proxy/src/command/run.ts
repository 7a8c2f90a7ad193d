/** Parses and runs `etcd gateway ...` and `etcd grpc-proxy ...`. */

import {
  CommandError,
  commandHelp,
  FlagError,
  FlagSet,
  findCommand,
  helpFlag,
  surplusProblem,
  usageText,
} from "@kvorum/command-kit";
import { root, starts } from "./command-table.ts";
import type { ProxyProcess } from "./process-port.ts";

/**
 * Resolves with an exit code. Stays pending while a proxy is serving.
 *
 * @param words - `gateway` or `grpc-proxy`, followed by its arguments
 */
export async function run(words: readonly string[], process: ProxyProcess): Promise<number> {
  const { terminal } = process;
  const { path, words: rest } = findCommand(root, words, () => [helpFlag]);
  const command = path[path.length - 1]!;
  const load = starts.get(command);
  const flags = new FlagSet([helpFlag, ...(command.flags ?? [])]);
  try {
    const args = flags.parse(rest);
    const problem = flags.bool("help") ? null : surplusProblem(command.positionals, args, rest);
    if (problem !== null) throw new FlagError(problem);
    if (flags.bool("help") || load === undefined) {
      terminal.writeOut(commandHelp(path));
      return 0;
    }
  } catch (error) {
    if (!(error instanceof FlagError)) throw error;
    terminal.writeError(`Error: ${error.message}\n${usageText(path)}\n${error.message}`);
    return 1;
  }
  try {
    const start = await load();
    return await start(flags, words, process);
  } catch (error) {
    if (!(error instanceof CommandError)) throw error;
    terminal.writeError(`${error.message}\n`);
    return error.exitCode;
  }
}

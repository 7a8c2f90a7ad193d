/** The commands that etcdctl and etcdutl both have. */

import { KVORUM_COMMIT, KVORUM_VERSION, quoteText } from "@kvorum/base";
import type { Command, CommandCall } from "./command.ts";
import { findCommand } from "./command-lookup.ts";
import { completionResponse } from "./completion.ts";
import { completionScripts } from "./completion-scripts.ts";
import { ExitCode } from "./exit.ts";
import { FlagError } from "./flags.ts";
import { helpFlag } from "./help-flag.ts";
import { requireArguments } from "./requirements.ts";

/** The etcd release that the tools are compatible with. */
export const ETCD_VERSION = "3.7.1";
const API_VERSION = "3.7";

/** Returns the `load` function of a command that only prints. */
function printing(print: (call: CommandCall) => void) {
  return async () => async (call: CommandCall) => {
    print(call);
    return ExitCode.Success;
  };
}

/** `version`: does not contact a server and ignores the output format. */
export const versionCommand = (tool: string): Command => ({
  name: "version",
  summary: `Prints the version of ${tool}`,
  load: printing(({ terminal }) => {
    terminal.writeOut(`${tool} version: ${ETCD_VERSION}\nAPI version: ${API_VERSION}\n`);
    // Another tool with the same name may be on the PATH, so identify this one. Do so only on an
    // interactive terminal, because scripts expect exactly the output of etcd's tools.
    if (terminal.isInteractive !== true) return;
    const commit = KVORUM_COMMIT === null ? "" : ` (commit ${KVORUM_COMMIT})`;
    terminal.writeError(`This is Kvorum ${KVORUM_VERSION}${commit}.\n`);
  }),
});

/** `completion <shell>`, and the `__complete <word...>` that its scripts call. */
export const completionCommands = (tool: string): Command[] => [
  {
    name: "completion",
    positionals: "[bash|zsh|fish|powershell]",
    choices: ["bash", "zsh", "fish", "powershell"],
    summary: "Generate completion script",
    load: printing((call) => {
      requireArguments(call, 1);
      const shell = call.args[0]!;
      const script = completionScripts.get(shell);
      if (script === undefined) {
        throw new FlagError(`invalid argument ${quoteText(shell)} for "${tool} completion"`);
      }
      call.terminal.writeOut(script.replaceAll("etcdctl", tool));
    }),
  },
  {
    name: "__complete",
    summary: "Lists completion candidates for shell completion scripts",
    isHidden: true,
    takesRawWords: true,
    load: printing(({ path, args, inheritedFlags, terminal }) => {
      terminal.writeOut(completionResponse(path[0], args, inheritedFlags));
    }),
  },
];

export const helpCommand = (help: (path: readonly Command[]) => string): Command => ({
  name: "help",
  positionals: "[command...]",
  summary: "Help about any command",
  load: printing(({ path: [root], args, inheritedFlags, terminal }) => {
    const { path, words } = findCommand(root, args, () => [...inheritedFlags, helpFlag]);
    if (path.length === 1 && words.length > 0) {
      terminal.writeError(`Unknown help topic \`${args.join(" ")}\`\n`);
    }
    terminal.writeOut(help(path));
  }),
});

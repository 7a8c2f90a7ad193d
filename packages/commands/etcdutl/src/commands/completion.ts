import { quoteText } from "@kvorum/base";
import { type CommandCall, completionResponse, completionScripts } from "@kvorum/command-kit";
import { FrameworkError, requireArguments } from "../framework-error.ts";
import { globalFlags } from "../global-flags.ts";

/** `completion <shell>`: prints etcdctl's completion script with the name replaced by etcdutl. */
export async function run(call: CommandCall): Promise<number> {
  requireArguments(call, 1);
  const script = completionScripts.get(call.args[0]!);
  if (script === undefined) {
    throw new FrameworkError(
      `invalid argument ${quoteText(call.args[0]!)} for "etcdutl completion"`,
    );
  }
  call.terminal.writeOut(script.replaceAll("etcdctl", "etcdutl"));
  return 0;
}

/** `__complete <word...>`: prints the completions for the last, partial argument. */
export async function complete({ path, args, terminal }: CommandCall): Promise<number> {
  terminal.writeOut(completionResponse(path[0], args, globalFlags));
  return 0;
}

import { quoteText } from "@kvorum/base";
import {
  type CommandCall,
  completionResponse,
  completionScripts,
  usageText,
} from "@kvorum/command-kit";
import { globalFlags } from "@kvorum/connection/flags";

/** `completion <shell>` */
export async function run(call: CommandCall): Promise<number> {
  const { args, terminal } = call;
  const script = completionScripts.get(args[0] ?? "");
  if (args.length === 1 && script !== undefined) {
    terminal.writeOut(script);
    return 0;
  }
  const problem =
    args.length === 1
      ? `invalid argument ${quoteText(args[0]!)} for "etcdctl completion"`
      : `accepts 1 arg(s), received ${args.length}`;
  terminal.writeError(`Error: ${problem}\n${usageText(call.path)}\n`);
  return 1;
}

/** `__complete <word...>`: prints the completions for the last, partial argument. */
export async function complete({ path, args, terminal }: CommandCall): Promise<number> {
  terminal.writeOut(completionResponse(path[0], args, globalFlags));
  return 0;
}

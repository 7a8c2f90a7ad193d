import { type CommandCall, optionsText } from "@kvorum/command-kit";
import { globalFlags } from "@kvorum/connection/flags";

/** `options` */
export async function run(call: CommandCall): Promise<number> {
  call.terminal.writeOut(optionsText(globalFlags));
  return 0;
}

import { type CommandCall, writeProductNote } from "@kvorum/command-kit";
import { VERSION } from "../version.ts";

const API_VERSION = "3.7";

/** `version`: does not contact a server and ignores the output format. */
export async function run(call: CommandCall): Promise<number> {
  call.terminal.writeOut(`etcdctl version: ${VERSION}\nAPI version: ${API_VERSION}\n`);
  writeProductNote(call.terminal);
  return 0;
}

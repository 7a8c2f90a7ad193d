import { type CommandCall, writeProductNote } from "@kvorum/command-kit";

/** The etcd release whose behaviour this tool matches. */
const VERSION = "3.7.1";
const API_VERSION = "3.7";

/** `version`: ignores the output format. */
export async function run(call: CommandCall): Promise<number> {
  call.terminal.writeOut(`etcdutl version: ${VERSION}\nAPI version: ${API_VERSION}\n`);
  writeProductNote(call.terminal);
  return 0;
}

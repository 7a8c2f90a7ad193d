/** The subcommands of `kvorum`. Each `command.ts` is loaded at startup and imports no implementation. */

import { backupCommand } from "@kvorum/backup/commands";
import { badArguments, type Command } from "@kvorum/command-kit";
import { agentCommand, nodeCommand, serviceCommand } from "@kvorum/discovery/commands";
import { doctorCommand, usageCommand } from "@kvorum/doctor/commands";
import { historyCommand, revertCommand } from "@kvorum/history/commands";
import { memberCommand } from "@kvorum/join/commands";
import { kubernetesCommand } from "@kvorum/kubernetes/commands";
import { topCommand } from "@kvorum/limits/commands";
import { recoverCommand, repairCommand } from "@kvorum/repair/commands";
import { certCommand, initCommand } from "@kvorum/setup/commands";

const commands: readonly Command[] = [
  initCommand,
  certCommand,
  backupCommand,
  recoverCommand,
  repairCommand,
  doctorCommand,
  usageCommand,
  historyCommand,
  revertCommand,
  topCommand,
  memberCommand,
  kubernetesCommand,
  launched("etcd", "Runs a member"),
  launched("etcdctl", "Sends requests to a cluster"),
  launched("etcdutl", "Works on data directories and snapshots offline"),
  serviceCommand,
  nodeCommand,
  agentCommand,
  launched("test-server", "Runs members in memory, for tests"),
  launched("version", "Prints the release and commit"),
];

export const root: Command = {
  name: "kvorum",
  summary: "runs, inspects and maintains etcd clusters",
  subcommands: commands,
};

/**
 * Creates a table entry for a command that bin/kvorum launches directly when the first argument is
 * the command's exact name.
 */
function launched(name: string, summary: string): Command {
  return {
    name,
    summary,
    takesRawWords: true,
    load: async () => () => Promise.reject(badArguments(`run it as 'kvorum ${name} [arguments]'`)),
  };
}

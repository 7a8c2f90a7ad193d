/** The subcommands of `kvorum`. Each `command.ts` is loaded at startup and imports no implementation. */

import { accessCommand } from "@kvorum/access/commands";
import { backupCommand, rejoinCommand } from "@kvorum/backup/commands";
import { badArguments, type Command } from "@kvorum/command-kit";
import { agentCommand, nodeCommand, serviceCommand } from "@kvorum/discovery/commands";
import { doctorCommand, statusCommand, usageCommand } from "@kvorum/doctor/commands";
import { historyCommand, revertCommand } from "@kvorum/history/commands";
import { memberCommand } from "@kvorum/join/commands";
import { exportCommand, importCommand, lsCommand } from "@kvorum/key-files/commands";
import { kubernetesCommand } from "@kvorum/kubernetes/commands";
import { topCommand } from "@kvorum/limits/commands";
import { queueCommand } from "@kvorum/queues/commands";
import { recoverCommand, repairCommand } from "@kvorum/repair/commands";
import { schemaCommand } from "@kvorum/schemas/commands";
import { certCommand, initCommand, newMemberCommands, upCommand } from "@kvorum/setup/commands";
import { syncCommand } from "./sync/command.ts";

const loadExtensions = async () => (await import("@kvorum/features")).extensions;

const sections: Record<string, readonly Command[]> = {
  Keys: [
    lsCommand,
    exportCommand,
    importCommand,
    syncCommand,
    historyCommand,
    revertCommand,
    schemaCommand,
    queueCommand,
    usageCommand,
    kubernetesCommand,
    launched("etcdctl", "Sends requests to a cluster"),
  ],
  Services: [serviceCommand, nodeCommand, agentCommand],
  "Backup and recovery": [
    backupCommand,
    recoverCommand,
    repairCommand,
    launched("etcdutl", "Works on data directories and snapshots offline"),
  ],
  Cluster: [
    initCommand(loadExtensions),
    upCommand,
    launched("etcd", "Runs a member"),
    certCommand,
    accessCommand,
    {
      ...memberCommand,
      subcommands: [
        ...newMemberCommands(loadExtensions),
        ...memberCommand.subcommands!,
        rejoinCommand,
      ],
    },
    statusCommand,
    doctorCommand,
    topCommand,
    launched("test-server", "Runs members in memory, for tests"),
    launched("version", "Prints the release and commit"),
  ],
};

export const root: Command = {
  name: "kvorum",
  summary: "runs, inspects and maintains etcd clusters",
  subcommands: Object.entries(sections).flatMap(([section, commands]) =>
    commands.map((command) => ({ ...command, section })),
  ),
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

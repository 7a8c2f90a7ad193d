/** All commands and their flags. Implementations are loaded lazily. */

import {
  bool,
  type Command,
  commandHelp,
  completionCommands,
  helpCommand,
  int,
  text,
  unsupportedCommand,
  versionCommand,
} from "@kvorum/command-kit";
import { restoreFlags, statusFlags } from "@kvorum/offline/restore-flags";
import { globalFlags } from "./global-flags.ts";

const walDirFlag = text("wal-dir", "WAL directory of the member, if separate");

export const root: Command = {
  name: "etcdutl",
  summary: "An administrative command line tool for data directories and snapshots.",
  groupFlags: globalFlags,
  subcommands: [
    {
      name: "defrag",
      summary: "Defragments the storage of a stopped member",
      flags: [text("data-dir", "the data directory of the stopped member"), walDirFlag],
      load: async () => (await import("./commands/defrag.ts")).run,
    },
    {
      name: "hand-back",
      summary: "Exports the data of a stopped member as a data directory for Go etcd",
      flags: [
        text("data-dir", "the data directory of the stopped member; it is not changed"),
        walDirFlag,
        text("output-dir", "output directory; must be empty or not exist"),
        text("output-wal-dir", "separate output directory for the WAL"),
        text("target-version", "target etcd version, X.Y (default: the cluster version)"),
      ],
      load: async () => (await import("./commands/hand-back.ts")).run,
    },
    {
      name: "hashkv",
      positionals: "<filename>",
      summary: "Prints the KV history hash of a given file",
      flags: [int("rev", "maximum revision to hash (default: latest revision)"), ...statusFlags],
      load: async () => (await import("./commands/hashkv.ts")).run,
    },
    {
      name: "migrate",
      summary: "Migrates the schema of a data directory to another version",
      flags: [
        text("data-dir", "the data directory of the stopped member"),
        walDirFlag,
        text("target-version", "target etcd version, X.Y"),
        bool("force", "set the version even if the data may be incompatible"),
      ],
      load: async () => (await import("./commands/migrate.ts")).run,
    },
    {
      name: "snapshot",
      summary: "Manages snapshots of a member",
      subcommands: [
        {
          name: "restore",
          positionals: "<filename>",
          summary: "Restores a snapshot to a data directory",
          flags: restoreFlags,
          load: async () => (await import("./commands/snapshot-restore.ts")).run,
        },
        {
          name: "status",
          positionals: "<filename>",
          summary: "Prints the status of a snapshot file",
          flags: statusFlags,
          load: async () => (await import("./commands/snapshot-status.ts")).run,
        },
      ],
    },
    versionCommand("etcdutl"),
    ...completionCommands("etcdutl"),
    unsupportedCommand(
      "backup",
      "'etcdutl backup' was removed in etcd 3.6. Use 'etcdctl backup --with-v3' with the same flags, or 'etcdctl snapshot save'",
    ),
    unsupportedCommand(
      "check",
      "'etcdutl check v2store' is not needed, because Kvorum keeps v2 data. To list it, use 'etcdctl ls --recursive /'",
    ),
    helpCommand(commandHelp),
  ],
};

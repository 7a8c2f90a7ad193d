/** Every command with its flags. Implementations load on use. */

import { bool, type Command, int, text, unsupportedCommand } from "@kvorum/command-line";
import { globalFlags } from "./global-flags.ts";
import { restoreFlags, statusFlags } from "./restore/restore-flags.ts";

const walDirFlag = text("wal-dir", "the member's log directory, if it has a separate one");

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
      summary: "Writes the data of a stopped member as a directory that Go etcd starts on",
      flags: [
        text("data-dir", "the data directory of the stopped member; it is not changed"),
        walDirFlag,
        text("output-dir", "the directory to write; it must be absent or empty"),
        text("output-wal-dir", "a separate directory for the new log"),
        text("target-version", "the etcd release to write for, X.Y; by default the cluster's"),
      ],
      load: async () => (await import("./commands/hand-back.ts")).run,
    },
    {
      name: "hashkv",
      positionals: "<filename>",
      summary: "Prints the KV history hash of a given file",
      flags: [int("rev", "maximum revision to hash; the latest one by default"), ...statusFlags],
      load: async () => (await import("./commands/hashkv.ts")).run,
    },
    {
      name: "migrate",
      summary: "Migrates the schema of a data directory to another version",
      flags: [
        text("data-dir", "the data directory of the stopped member"),
        walDirFlag,
        text("target-version", "the etcd release that is to open it, X.Y"),
        bool("force", "set the version even where the data may not fit it"),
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
          summary: "Prints what a snapshot file holds",
          flags: statusFlags,
          load: async () => (await import("./commands/snapshot-status.ts")).run,
        },
      ],
    },
    {
      name: "version",
      summary: "Prints the version of etcdutl",
      load: async () => (await import("./commands/version.ts")).run,
    },
    {
      name: "completion",
      positionals: "[bash|zsh|fish|powershell]",
      choices: ["bash", "zsh", "fish", "powershell"],
      summary: "Generate completion script",
      load: async () => (await import("./commands/completion.ts")).run,
    },
    unsupportedCommand(
      "backup",
      "'etcdutl backup' was removed in etcd 3.6. Use 'etcdctl backup --with-v3' with the same flags, or 'etcdctl snapshot save'",
    ),
    unsupportedCommand(
      "check",
      "'etcdutl check v2store' is not needed, because Kvorum keeps v2 data. To list it, use 'etcdctl ls --recursive /'",
    ),
    {
      name: "__complete",
      summary: "Lists what may follow on a command line, for completion scripts",
      isHidden: true,
      takesRawWords: true,
      load: async () => (await import("./commands/completion.ts")).complete,
    },
    {
      name: "help",
      positionals: "[command]",
      summary: "Help about any command",
      load: async () => (await import("./commands/help.ts")).run,
    },
  ],
};

import { archiveFlags, replayFlags } from "@kvorum/archive/flags";
import { bool, type Command, type FlagSpec, int, text } from "@kvorum/command-kit";
import { restoreFlags } from "@kvorum/offline/restore-flags";

const pointFlags: readonly FlagSpec[] = [
  ...replayFlags,
  int("revision", "use the state right after the write that created this revision"),
  int("index", "use the state after this Raft index"),
  text(
    "time",
    "use the state at this time, such as 2026-05-17T09:30:00Z, or this long ago, such as 15m",
  ),
];

const POINT_NOTE = "Without --revision, --index or --time, the newest archived state is used.";

const configFileFlag = text(
  "config-file",
  "the member's configuration file, ETCD_* file or Pod manifest, for its name, peer URLs and directories",
);

/** A subcommand of `kvorum member`. */
export const rejoinCommand: Command = {
  name: "rejoin",
  summary: "Prepares a stopped member to copy the data of a restored one",
  notes:
    "Run it after 'kvorum backup restore' on another host, once that member is running. It moves the old data aside.\n" +
    "It connects with the peer certificates of --config-file. Explicit flags override the file.\n" +
    "Do not use it for a member that has lost its disk since the restore; replace that member.",
  flags: [
    configFileFlag,
    text("peer", "the peer URL of the restored member"),
    ...restoreFlags.filter(({ name }) =>
      ["name", "data-dir", "wal-dir", "initial-advertise-peer-urls"].includes(name),
    ),
  ],
  load: async () => (await import("./rejoin/run.ts")).run,
};

export const backupCommand: Command = {
  name: "backup",
  summary: "Inspects, verifies and restores continuous backups",
  subcommands: [
    {
      name: "list",
      summary: "Lists the restorable ranges and full snapshots of an archive",
      notes: "Without --from, a running member lists its own archive.",
      flags: [
        ...archiveFlags,
        bool(
          "checksums",
          "read every object and verify its checksum; the default for a small archive",
        ),
      ],
      load: async () => (await import("./list.ts")).run,
    },
    {
      name: "status",
      summary: "Shows which member writes the backups, and how far behind they are",
      notes: "Exits with 1 unless there is a writer, and the state of every writer is ok.",
      load: async () => (await import("./status.ts")).run,
    },
    {
      name: "now",
      summary: "Archives a full snapshot now, and waits until it is stored",
      load: async () => (await import("./now.ts")).run,
    },
    {
      name: "verify",
      summary: "Checks every object of an archive, and replays the log between its snapshots",
      notes: "Exits with 1 if it finds a problem.",
      flags: replayFlags,
      load: async () => (await import("./verify.ts")).run,
    },
    {
      name: "export",
      positionals: "<file>",
      summary: "Writes a past state as a snapshot file that any etcdutl can restore",
      notes: POINT_NOTE,
      flags: pointFlags,
      load: async () => (await import("./export.ts")).run,
    },
    {
      name: "restore",
      summary: "Creates a member's data directory from a past state",
      notes:
        `${POINT_NOTE}\n--from also takes a file from 'etcdctl snapshot save'.\n` +
        "With --config-file, the members are the voters of the source's newest state. Explicit flags win.",
      flags: [
        ...pointFlags,
        configFileFlag,
        bool("replace", "move existing data aside once the new data is complete"),
        ...restoreFlags.filter(({ name }) => name !== "skip-hash-check"),
        bool(
          "keep-revisions",
          "keep the revision and the history, instead of raising the revision and compacting",
        ),
        bool("exact", "also undo later revocations of public keys, and later lock handovers"),
        bool(
          "dry-run",
          "print the plan and replay the archive in --work-dir, but write no data directory",
        ),
      ],
      load: async () => (await import("./restore/run.ts")).run,
    },
    {
      name: "undelete",
      positionals: "[key]",
      summary: "Writes deleted keys back to a running cluster",
      notes:
        "Prints a plan and changes nothing unless --apply is given.\n" +
        "--from also takes a file from 'etcdctl snapshot save'.",
      flags: [
        text("prefix", "the prefix of the keys to bring back; required unless one key is given"),
        text("to-prefix", "write the keys under this prefix instead"),
        bool("overwrite", "also revert the keys that exist with another value"),
        bool("apply", "carry out the plan"),
        ...pointFlags,
      ],
      load: async () => (await import("./undelete.ts")).run,
    },
  ],
};

import { bool, type Command, int, text } from "@kvorum/command-kit";

export const historyCommand: Command = {
  name: "history",
  positionals: "<key>",
  summary: "Lists the changes of a key or prefix, newest first, with their times",
  notes:
    "The history reaches back to the last compaction. It needs permission to read the keys.\n" +
    "Times come from a Kvorum member's plain API, or for root from any Kvorum member.\n" +
    "Otherwise only revisions are shown. Without the plain API, the member scans its history.",
  flags: [
    bool("prefix", "list the changes of all keys with this prefix"),
    text("since", "only changes that may be newer than an age such as 1h, or a time with a zone"),
    int("limit", "maximum number of changes, up to 10000", 100n),
    bool("diff", "show how each change modified the value"),
    bool("authors", "search every member's audit log for the author of each change; needs root"),
  ],
  load: async () => (await import("./run.ts")).run,
};

export const revertCommand: Command = {
  name: "revert",
  positionals: "<key>",
  summary: "Puts a key or prefix back to an earlier state from the cluster's history",
  notes:
    "Prints a plan and the command that applies it, and changes nothing unless --apply is given.\n" +
    "Keys with leases, and Consul's sessions and locked keys, are skipped. So are the keys of queues,\n" +
    "unless --undo restores them after a deletion. Exits with 1 after a conflict.",
  flags: [
    bool("prefix", "revert all keys with this prefix"),
    int("revision", "use the state right after this revision"),
    text("time", "use the state at a time with a zone, or at an age such as 15m"),
    text("undo", "undo only the writes of these revisions, such as 57 or 57-60,64"),
    bool("delete-new", "also delete the keys that were created since"),
    int(
      "plan-revision",
      "treat changes after this revision as conflicts; --undo skips the keys that were written again up to it",
    ),
    bool("show-secrets", "print the old and new values in the plan, instead of their sizes"),
    bool("mask-secrets", "print no values, even with --show-secrets"),
    bool("no-values", "print neither values nor sizes, even with --show-secrets"),
    bool("apply", "carry out the plan"),
  ],
  load: async () => (await import("./revert/run.ts")).run,
};

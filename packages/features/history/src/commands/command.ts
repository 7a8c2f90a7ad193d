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
  ],
  load: async () => (await import("./run.ts")).run,
};

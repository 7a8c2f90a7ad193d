import { type Command, int } from "@kvorum/command-kit";

export const usageCommand: Command = {
  name: "usage",
  summary: "Shows which key prefixes and keys use the space",
  notes:
    "History is measured by a Kvorum member with --enable-diagnosis, and needs the root role.\n" +
    "Otherwise this command reads all keys and values in pages, and omits the history.",
  flags: [
    int("depth", "number of slash-separated levels in a prefix", 2n),
    int("top", "number of rows in each table", 20n),
  ],
  load: async () => (await import("./run.ts")).run,
};

import { bool, type Command, int } from "@kvorum/command-kit";

export const queueCommand: Command = {
  name: "queue",
  summary: "Inspects the library's queues, and retries dead letters",
  notes: "A queue's name includes the namespace of the store that created it.",
  subcommands: [
    {
      name: "show",
      positionals: "<name>",
      summary: "Counts a queue's items, and lists its dead letters without their values",
      flags: [int("limit", "list at most this many dead letters; 0 lists all", 100n)],
      load: async () => (await import("./show.ts")).run,
    },
    {
      name: "retry",
      positionals: "<name> <id>",
      summary: "Moves a dead letter back into its queue, and resets its attempts",
      notes: "Changes nothing unless --apply is given.",
      flags: [bool("apply", "carry out the plan")],
      load: async () => (await import("./retry.ts")).run,
    },
  ],
};

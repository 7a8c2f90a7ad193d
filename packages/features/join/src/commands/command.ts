import { bool, type Command } from "@kvorum/command-kit";

export const memberCommand: Command = {
  name: "member",
  summary: "Changes the membership of a cluster safely",
  subcommands: [
    {
      name: "remove",
      positionals: "<name | ID | peer URL>...",
      summary: "Removes members one at a time, if the remaining ones are healthy",
      flags: [
        bool("apply", "carry out the plan instead of only printing it"),
        bool(
          "ignore-missing",
          "skip arguments that match no member; also succeed if the cluster cannot be queried and nothing listens at the given peer URLs",
        ),
      ],
      load: async () => (await import("./remove.ts")).run,
    },
  ],
};

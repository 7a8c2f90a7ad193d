import { bool, type Command } from "@kvorum/command-kit";
import { DIFFERS_EXIT_CODE } from "@kvorum/feature-kit/command-flags";

export const accessCommand: Command = {
  name: "access",
  summary: "Keeps users, roles and permissions in a file, and explains denials",
  notes: "Needs the root role.",
  subcommands: [
    {
      name: "explain",
      positionals: "<user> <key>",
      summary: "Shows which role lets a user read a key, or which permission is missing",
      notes: "Exits with 1 if the access is denied.",
      flags: [
        bool("prefix", "check all keys that start with <key>"),
        bool("write", "check writing instead of reading"),
      ],
      load: async () => (await import("./explain.ts")).run,
    },
    {
      name: "export",
      summary: "Prints the users and roles as YAML or JSON, without passwords",
      load: async () => (await import("./export.ts")).run,
    },
    {
      name: "import",
      positionals: "<file>",
      summary: "Gives the users and roles of a file exactly the access that it lists",
      notes: "Prints a plan, and changes nothing unless --apply is given.",
      flags: [
        bool("prune", "also delete the users and roles that the file lacks, except root"),
        bool(
          "check",
          `exit with 0 if the cluster matches the file, and with ${DIFFERS_EXIT_CODE} if it differs`,
        ),
        bool("apply", "carry out the plan"),
      ],
      load: async () => (await import("./import.ts")).run,
    },
  ],
};

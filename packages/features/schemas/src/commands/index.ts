import { bool, type Command, text } from "@kvorum/command-kit";

const valuesFlag = text("values", "format of the values under the prefix: json or yaml", "json");

export const schemaCommand: Command = {
  name: "schema",
  summary: "Makes the members reject values that violate a JSON Schema",
  notes: "Needs the root role.",
  subcommands: [
    {
      name: "set",
      positionals: "<prefix> <file>",
      summary: "Sets the schema of the values under a prefix, from a JSON or YAML file",
      flags: [valuesFlag, bool("force", "set the schema even if stored values violate it")],
      load: async () => (await import("./set.ts")).run,
    },
    {
      name: "list",
      summary: "Lists the prefixes that have a schema; -w json includes the schemas",
      load: async () => (await import("./list.ts")).run,
    },
    {
      name: "check",
      positionals: "[prefix [file]]",
      summary: "Lists the stored values that violate their schema, or the schema in a file",
      flags: [valuesFlag],
      load: async () => (await import("./check.ts")).run,
    },
    {
      name: "delete",
      positionals: "<prefix>",
      summary: "Removes the schema of a prefix",
      load: async () => (await import("./delete.ts")).run,
    },
  ],
};

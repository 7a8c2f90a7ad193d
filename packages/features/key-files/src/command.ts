import { bool, type Command, int, text } from "@kvorum/command-kit";
import { DIFFERS_EXIT_CODE } from "@kvorum/feature-kit/command-flags";
import { CHOICES, MAX_DEPTH } from "./constants.ts";

export const lsCommand: Command = {
  name: "ls",
  positionals: "[prefix]",
  summary: "Lists the keys and folders under a prefix",
  notes:
    "A folder is a common prefix that ends with a slash. To list its contents, include the slash.",
  flags: [
    bool("tree", `also list the contents of folders, up to ${MAX_DEPTH} levels`),
    int("depth", "list this many levels", 1n),
  ],
  load: async () => (await import("./ls.ts")).run,
};

export const exportCommand: Command = {
  name: "export",
  positionals: "<prefix>",
  summary: "Prints the keys under a prefix as YAML or JSON",
  notes: "Keys with leases are omitted. Keys and values that are not UTF-8 need -w json.",
  flags: [
    int("revision", "export the state right after this revision"),
    bool("strip-prefix", "remove the prefix from each key; see 'kvorum import --prefix'"),
  ],
  load: async () => (await import("./export.ts")).run,
};

export const importCommand: Command = {
  name: "import",
  positionals: "<file | directory | ->",
  summary: "Writes the keys of a file or directory to the cluster",
  notes:
    "Prints a plan and the command that applies it, and changes nothing unless --apply is given.\n" +
    "Reads YAML, JSON, .properties, .env, CSV with the headings key and value, and the output of\n" +
    "'kvorum export', 'etcdctl get -w json' and 'consul kv export'. In a directory, each file is a key.\n" +
    "Keys with leases, and Consul's sessions and locked keys, are skipped. Exits with 1 after a conflict.",
  flags: [
    text("prefix", "put this before each key; for a Consul export, the default is consul/"),
    text("strip-prefix", "remove this from the start of each key, before --prefix is added"),
    text("as-key", "store the whole file, byte for byte, under this key"),
    bool(
      "flatten",
      "read nested YAML or JSON as keys such as db/hosts/0; in a directory, below each file's path",
    ),
    int("document", "read only this document of a YAML or .properties file, counted from 1"),
    bool("prune", "also delete the keys under --prefix that the source lacks; skips queues"),
    {
      ...text(
        "format",
        "yaml, json, csv, properties or env; by default the file's extension or contents decide",
      ),
      choices: CHOICES.format,
    },
    {
      ...text("empty-values", "import or skip the CSV rows that have no value"),
      choices: CHOICES["empty-values"],
    },
    bool(
      "check",
      `exit with 0 if the cluster matches the source, and with ${DIFFERS_EXIT_CODE} if it differs`,
    ),
    bool("show-secrets", "print the old and new values in the plan, instead of their sizes"),
    bool("mask-secrets", "print no values, even with --show-secrets"),
    bool("no-values", "print neither values nor sizes, even with --show-secrets"),
    int(
      "plan-revision",
      "treat changes after this revision as conflicts; by default the current one",
    ),
    text(
      "source-digest",
      "fail unless the source's keys and values have this digest, which a plan prints",
    ),
    bool("apply", "carry out the plan"),
  ],
  load: async () => (await import("./import/run.ts")).run,
};

import { bool, type Command, int } from "@kvorum/command-kit";

const displayFlags = [
  bool("show-secrets", "print the data and annotations of Secrets instead of masking them"),
  bool("show-managed-fields", "keep metadata.managedFields"),
];

export const kubernetesCommand: Command = {
  name: "kubernetes",
  summary: "Prints the objects that a Kubernetes API server has stored",
  subcommands: [
    {
      name: "get",
      positionals: "<key>",
      summary: "Prints a key, such as /registry/pods/default/web, as kubectl get -o yaml does",
      flags: [
        bool("prefix", "print every object whose key has this prefix"),
        int("rev", "read at this revision", 0n),
        bool("stale", "read the member's local data, which works without quorum"),
        ...displayFlags,
      ],
      load: async () => (await import("./run.ts")).get,
    },
    {
      name: "decode",
      summary: "Prints the stored value on standard input, without contacting a member",
      flags: displayFlags,
      load: async () => (await import("./run.ts")).decode,
    },
  ],
};

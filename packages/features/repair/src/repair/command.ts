import { replayFlags } from "@kvorum/archive/flags";
import { bool, type Command, text } from "@kvorum/command-kit";
import { directoryFlags, probeFlags } from "../recover/command.ts";

export const repairCommand: Command = {
  name: "repair",
  summary: "Finds the damage in a stopped member's data, and salvages the data",
  notes:
    "Reads the data of Kvorum and of Go etcd 3.4 to 3.7. Prints the plan that loses least, and what it loses. Never changes the original directory. Exits with 1 if there is damage that --apply would not repair with these flags.",
  flags: [
    ...directoryFlags,
    bool("apply", "write the repaired member to --out"),
    text("out", "the new data directory, which must be empty or absent"),
    text("target-version", "write the result for this release of Go etcd, X.Y, instead of Kvorum"),
    bool("as-snapshot", "write --out as a snapshot file instead of a data directory"),
    text("from-snapshot", "a snapshot file from which Go etcd's database can be rebuilt"),
    bool(
      "trust-snapshot",
      "use that file even if the WAL cannot prove that it has the same history",
    ),
    bool("rewrite", "write a new directory from the data of Go etcd even if no damage is found"),
    bool("others-lost", "declare that all other members are permanently lost"),
    bool(
      "keep-readable",
      "if the store cannot be rebuilt completely, keep its readable records, and guess the outcome of transactions that depend on lost ones; old values and deleted keys can return",
    ),
    bool(
      "disable-auth",
      "accept that authentication is off if the root user, or the write that enabled it, is lost",
    ),
    text("name", "the member's name, if its ID is lost; by default $ETCD_NAME"),
    ...probeFlags,
    ...replayFlags,
  ],
  load: async () => (await import("./run.ts")).run,
};

import { archiveFlags } from "@kvorum/archive/flags";
import { bool, type Command, type FlagSpec, list, text } from "@kvorum/command-kit";

export const directoryFlags: readonly FlagSpec[] = [
  text("data-dir", "the data directory of a stopped member"),
  text("wal-dir", "its separate WAL directory, if it has one; by default $ETCD_WAL_DIR"),
];

export const probeFlags: readonly FlagSpec[] = [
  list(
    "assume-lost",
    "names or IDs of members to treat as lost if their state cannot be determined",
  ),
  text("peer-cert-file", "certificate for probing the peer URLs; by default $ETCD_PEER_CERT_FILE"),
  text("peer-key-file", "key of that certificate; by default $ETCD_PEER_KEY_FILE"),
];

export const recoverCommand: Command = {
  name: "recover",
  summary: "Turns a survivor of a lost quorum into a working cluster",
  notes:
    "Without --data-dir, compares the running members at --endpoints. With it, examines a stopped member. Prints a plan and changes nothing unless --apply is given. Exits with 1 if the cluster must not be recovered.",
  flags: [
    ...directoryFlags,
    bool("apply", "make that member the only voter, and remove all others permanently"),
    text("if-member", "do nothing unless the data directory belongs to the member with this ID"),
    ...probeFlags,
    ...archiveFlags,
  ],
  load: async () => (await import("./run.ts")).run,
};

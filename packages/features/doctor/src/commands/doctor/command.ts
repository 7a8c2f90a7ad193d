import { bool, type Command, duration, int, text } from "@kvorum/command-kit";

export const doctorCommand: Command = {
  name: "doctor",
  summary: "Finds the common problems of a Kvorum or etcd cluster, and says how to fix them",
  notes:
    "It only reads. Exit codes: 0 no findings, 1 warnings, 2 critical findings, 3 no member reached.",
  flags: [
    duration("window", "how long to observe the cluster", 10_000),
    bool(
      "migration",
      "check whether a Go etcd cluster can safely move to Kvorum, which reads all keys",
    ),
    bool(
      "upgrade",
      "also report the upgrade steps that apply to members of 0.14.0; implies --deep",
    ),
    bool("deep", "also compare the hashes of the members' data, which reads each whole store"),
    bool("cluster", "also contact the other members, at their advertised client URLs", true),
    int(
      "tolerance",
      "multiply the thresholds for disk, network and CPU latency by this factor",
      1n,
    ),
    int(
      "memory-limit",
      "the members' memory limit in bytes, to compare their resident memory with",
    ),
    text(
      "data-dir",
      "examine the data directory of a stopped member; contacts the cluster only if endpoints are given",
    ),
    text(
      "dir",
      "the directory that kvorum init wrote, whose revocations the cluster must have",
      "cluster",
    ),
    text("wal-dir", "the WAL directory, if it is not inside --data-dir"),
    text(
      "bundle",
      "also save the evidence and findings, without keys, values or secrets, to this new file",
    ),
  ],
  load: async () => (await import("./run.ts")).run,
};

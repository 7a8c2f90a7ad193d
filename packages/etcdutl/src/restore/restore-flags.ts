import { bool, type FlagSpec, text } from "@kvorum/command-line";

const TEN_GIBIBYTES = 10_737_418_240n;

/** The flags of commands that only inspect a snapshot. */
export const statusFlags: readonly FlagSpec[] = [
  bool("skip-hash-check", "do not verify the checksum of a saved snapshot"),
];

export const restoreFlags: readonly FlagSpec[] = [
  text("data-dir", "the directory to make; by default <name>.etcd"),
  text("wal-dir", "a separate directory for the log; it must be absent or empty"),
  text("name", "name of the member", "default"),
  text(
    "initial-cluster",
    "all members of the new cluster, name=url,name=url",
    "default=http://localhost:2380",
  ),
  text("initial-cluster-token", "token of the new cluster; its ids depend on it", "etcd-cluster"),
  {
    name: "initial-advertise-peer-urls",
    type: "list",
    defaultValue: ["http://localhost:2380"],
    usage: "peer URLs of this member, as --initial-cluster has them",
  },
  {
    name: "skip-hash-check",
    type: "bool",
    defaultValue: false,
    usage: "take a file without its checksum, such as a copy of a data directory's",
  },
  {
    name: "bump-revision",
    type: "uint",
    defaultValue: 0n,
    usage: "raise the latest revision by this much, so that no watcher sees one twice",
  },
  {
    name: "mark-compacted",
    type: "bool",
    defaultValue: false,
    usage: "count all before the raised revision as compacted; goes with --bump-revision",
  },
  {
    name: "initial-memory-map-size",
    type: "uint",
    defaultValue: TEN_GIBIBYTES,
    usage: "accepted for etcdutl's sake; nothing is mapped here",
  },
  text("target-version", "write for Go etcd of this older release, X.Y"),
];

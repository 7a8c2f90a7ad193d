import { bool, type FlagSpec, list, text, uint } from "@kvorum/command-kit";

const TEN_GIBIBYTES = 10_737_418_240n;

/** The flags of commands that only inspect a snapshot. */
export const statusFlags: readonly FlagSpec[] = [
  bool("skip-hash-check", "do not verify the checksum of a saved snapshot"),
];

export const restoreFlags: readonly FlagSpec[] = [
  text("data-dir", "output data directory (default: <name>.etcd)"),
  text("wal-dir", "separate WAL directory; must be empty or not exist"),
  text("name", "name of the member", "default"),
  text(
    "initial-cluster",
    "initial members of the new cluster, as name=url,name=url",
    "default=http://localhost:2380",
  ),
  text(
    "initial-cluster-token",
    "token from which the new cluster ID and member IDs are derived",
    "etcd-cluster",
  ),
  list("initial-advertise-peer-urls", "peer URLs of this member, as listed in --initial-cluster", [
    "http://localhost:2380",
  ]),
  bool(
    "skip-hash-check",
    "accept a file without a checksum (required if copied from a data directory)",
  ),
  uint(
    "bump-revision",
    "increase the latest revision by this amount, so that revisions are not reused",
  ),
  bool(
    "mark-compacted",
    "mark revisions before the bumped one as compacted; use with --bump-revision",
  ),
  uint("initial-memory-map-size", "accepted for compatibility; has no effect", TEN_GIBIBYTES),
  text("target-version", "restore for this older version of Go etcd, X.Y"),
];

/** Relates the damage to the errors with which Go etcd stops. docs/operate/repair-etcd.md lists them too. */

import type { GoFault, GoFindings } from "@kvorum/offline";

const EXPLANATIONS: { readonly [fault in GoFault]: string } = {
  "no database": `"failed to find database snapshot file (snap: snapshot file doesn't exist)" means that db has lost its contents. Despite its wording, that error is not about a snapshot file.`,
  "old database": `"failed to find database snapshot file (snap: snapshot file doesn't exist)" means that db is older than the last Raft snapshot. Despite its wording, that error is not about a snapshot file.`,
  "meta pages": `"invalid database" or "checksum error" means that both meta pages at the start of db are damaged.`,
  "meta page": "It uses the other meta page, which may be an older commit, so it may still start.",
  freelist: `"invalid freelist page" or "multiple references" means that db is wrong about which pages are in use. Its keys are readable.`,
  pages: `"freepages: failed to get all reachable pages", "assertion failed: Page expected to be" or "unexpected fault address" means that pages of db are damaged or cut off.`,
  stale:
    "It may start, but then serves wrong data, because a page of db has kept its earlier contents.",
  "lost root": `"failed to find database snapshot file (snap: snapshot file doesn't exist)" means that etcd has replaced a damaged list of buckets with an empty one. Despite its wording, that error is not about a snapshot file.`,
  "snapshot file": `"failed to read a snap file" or "wal: file not found" can mean that the last .snap file is damaged or missing. With an older one and its WAL, it may still start.`,
  log: `"walpb: crc mismatch", "wal: max entry size limit exceeded", "cannot use none as id" or "wal: file not found" means that the WAL is damaged or incomplete.`,
  "short log": "It may start, but then skips new writes up to the index that db already holds.",
};

export const explainGoErrors = ({ faults }: GoFindings): string[] =>
  faults.map((fault) => EXPLANATIONS[fault]);

/** Describes the records that a corrupt store has lost. */

import { bytesToHex, bytesToUtf8 } from "@kvorum/base";
import { count } from "@kvorum/command-kit";
import type { BucketLoss, BucketName } from "@kvorum/storage";
import type { RevisionGap } from "../history/revisions.ts";

const MAX_LISTED = 20;

const CONTENTS: { readonly [bucket in BucketName]: string } = {
  alarm: "Alarms",
  auth: "Authentication settings",
  authRoles: "Roles",
  authUsers: "Users",
  cluster: "Cluster version",
  key: "Keys",
  kvorum: "v2 keys",
  lease: "Leases (the keys of a lost lease never expire)",
  members: "Members",
  members_removed: "Removed members",
  meta: "Metadata",
};

type Range = readonly [from: string | null, to: string | null];

export function describeBucketLoss(bucket: BucketName, loss: BucketLoss): string {
  const bound = (key: Uint8Array | null) =>
    key && (bucket === "lease" ? bytesToHex(key) : JSON.stringify(bytesToUtf8(key)));
  return describe(
    bucket,
    loss,
    loss.gaps.map(({ after, before }) => [bound(after), bound(before)]),
  );
}

export function describeRevisionLoss(loss: BucketLoss, gaps: readonly RevisionGap[]): string {
  const bound = (main: number) => (main > 0 && main < Infinity ? `revision ${main}` : null);
  return describe(
    "key",
    loss,
    gaps.map(({ after, before }) => [bound(after), bound(before)]),
  );
}

/** A compaction leaves holes among the revisions, so one that a stale page causes there is not noticed. */
export const describeCompacted = (revision: number): string =>
  `The store was compacted at revision ${revision}, so repair cannot detect every missing change up to that revision. If the disk lost writes, more keys may be missing or outdated than this plan lists. Compare with a backup if you have one.`;

export function describeUncertainKeys(keys: readonly string[]): string {
  const more =
    keys.length > MAX_LISTED ? `, and ${keys.length - MAX_LISTED} more (-w json lists all)` : "";
  return `Log entries whose result cannot be reproduced could have changed: ${keys.slice(0, MAX_LISTED).join(", ")}${more}.`;
}

function describe(
  bucket: BucketName,
  { lostCount, foundCount }: BucketLoss,
  ranges: readonly Range[],
): string {
  const listed = ranges.length <= MAX_LISTED ? ranges : [[ranges[0]![0], ranges.at(-1)![1]]];
  const texts = listed.map(([from, to]) => `from ${from ?? "the start"} to ${to ?? "the end"}`);
  const lost = lostCount ? `up to ${count(lostCount, "record")}` : "an unknown number of records";
  const found =
    foundCount === 0
      ? ""
      : ` A search of all pages found ${count(foundCount, "record")} there, possibly outdated.`;
  return `${CONTENTS[bucket]}: ${lost}, ${texts.join(", ")}.${found}`;
}

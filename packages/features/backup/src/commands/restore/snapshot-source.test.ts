import assert from "node:assert/strict";
import { test } from "node:test";
import type { Session } from "@kvorum/feature-kit/command";
import { isConfirmed, snapshotPath } from "./snapshot-source.ts";

test("an S3 URL is an archive even if looking it up as a path fails", () => {
  // An inaccessible working directory causes EACCES, but not for root. This causes ENAMETOOLONG.
  const from = `s3://backups/${"prefix/".repeat(1000)}`;
  const flags = { isChanged: () => true, string: () => from };
  assert.equal(snapshotPath({ flags } as unknown as Session), null);
});

test("a snapshot's voters are confirmed only if its Raft configuration has all of them", () => {
  const member = { name: "", peerUrls: [], clientUrls: [] };
  const list = [1n, 2n, 3n].map((id) => ({ ...member, id, isLearner: id === 3n }));
  const confirms = (voters: bigint[] | null) =>
    isConfirmed({ confState: voters && { voters, learners: [] }, members: { list } });
  assert.deepEqual([[1n, 2n], [1n], null].map(confirms), [true, false, false]);
});

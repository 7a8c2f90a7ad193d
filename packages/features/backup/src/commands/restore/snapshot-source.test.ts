import assert from "node:assert/strict";
import { test } from "node:test";
import type { Session } from "@kvorum/feature-kit/command";
import { snapshotPath } from "./snapshot-source.ts";

test("an S3 URL is an archive even if looking it up as a path fails", () => {
  // An inaccessible working directory causes EACCES, but not for root. This causes ENAMETOOLONG.
  const from = `s3://backups/${"prefix/".repeat(1000)}`;
  const flags = { isChanged: () => true, string: () => from };
  assert.equal(snapshotPath({ flags } as unknown as Session), null);
});

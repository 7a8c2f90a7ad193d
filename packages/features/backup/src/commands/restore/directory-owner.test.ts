import assert from "node:assert/strict";
import { chownSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { TemporaryDirectory } from "@kvorum/testkit";
import { describeOwnerMismatch } from "./directory-owner.ts";

test("a restore by root into another user's directory names the chown command", () => {
  using parent = TemporaryDirectory.create({ name: "owner" });
  if (process.getuid?.() === 0) chownSync(parent.path, 999, 999);
  const directory = join(parent.path, "new data");
  assert.match(describeOwnerMismatch(directory, 0)!, /chown -R \d+:\d+ '.*new data'$/);
  assert.equal(describeOwnerMismatch(directory, 999), null);
  assert.equal(describeOwnerMismatch("/default", 0), null);
});

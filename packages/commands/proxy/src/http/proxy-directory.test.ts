import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { TemporaryDirectory } from "@kvorum/testkit";
import { readPeerUrls, writePeerUrls } from "./proxy-directory.ts";

test("a proxy falls back to its configuration if a power failure left its cluster file empty", () => {
  using directory = TemporaryDirectory.create({ name: "proxy-directory" });
  writePeerUrls(directory.path, ["http://a:2380"]);
  assert.deepEqual(readPeerUrls(directory.path), ["http://a:2380"]);
  const file = join(directory.path, "proxy", "cluster");
  writeFileSync(file, "");
  assert.equal(readPeerUrls(directory.path), null);
  writeFileSync(file, "{}");
  assert.throws(() => readPeerUrls(directory.path), /does not contain valid peer URLs/);
});

import assert from "node:assert/strict";
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { temporaryDirectory } from "@kvorum/base/testing";
import { WindowsFileSystem } from "@kvorum/storage/testing";
import { recordLog } from "../testing/fakes.ts";
import { PeerReleaseFile } from "./peer-release-file.ts";

const options = { skip: WindowsFileSystem.skip };

test("consecutive updates are all saved under Windows' file rules", options, (t) => {
  const directory = temporaryDirectory(t);
  mkdirSync(join(directory, "member"));
  const { log: logger, lines } = recordLog();
  const file = new PeerReleaseFile(directory, { fileSystem: new WindowsFileSystem(), logger });
  const releases = new Map();
  for (const id of [1n, 2n]) {
    file.update(releases.set(id, { server: "3.6.17", isKvorum: false }));
  }
  assert.deepEqual(file.read(), releases);
  assert.deepEqual(lines, []);
});

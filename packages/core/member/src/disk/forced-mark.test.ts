import assert from "node:assert/strict";
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { temporaryDirectory } from "@kvorum/base/testing";
import { NodeFileSystem } from "@kvorum/storage";
import { ForcedMark } from "./forced-mark.ts";

test("ForcedMark rejects only a repeated flag with other members, and syncs its changes", (t) => {
  const root = temporaryDirectory(t);
  mkdirSync(join(root, "member"));
  const fileSystem = new NodeFileSystem();
  const mark = new ForcedMark(fileSystem, root);
  const synced: [string, boolean][] = [];
  fileSystem.syncDirectory = (path) => void synced.push([path, mark.exists]);
  mark.checkRepetition(3);
  mark.write();
  mark.checkRepetition(1);
  assert.throws(() => mark.checkRepetition(2), /previous startup also had --force-new-cluster/);
  mark.remove();
  mark.checkRepetition(2);
  assert.deepEqual(synced, [
    [join(root, "member"), true],
    [join(root, "member"), false],
  ]);
});

import assert from "node:assert/strict";
import { test } from "node:test";
import { MemoryFileSystem } from "@kvorum/storage";
import { TokenFile } from "./token-file.ts";

test("the token file is read once, and only if it is intact, local and not from the future", () => {
  const fileSystem = new MemoryFileSystem();
  const owner = { fileSystem, directory: { path: "/data" }, clusterId: 1n, memberId: 2n };
  let warnings = 0;
  const fileOf = (ids = {}) => new TokenFile({ ...owner, ...ids }, { warn: () => void warnings++ });
  const file = fileOf();
  file.write("the directory is missing", 1000);
  fileSystem.makeDirectory("/data/member");
  file.write("a\nb", 1000);
  assert.deepEqual(file.take(1500), { table: "a\nb", ageMs: 500 });
  assert.deepEqual([file.take(1500), warnings], [null, 1]);
  const takeTruncated = () => {
    const open = fileSystem.open("/data/member/kvorum.tokens", "write");
    open.truncate(open.sizeBytes() - 1);
    open.close();
    return file.take(1500);
  };
  for (const take of [
    () => file.take(999),
    () => fileOf({ clusterId: 3n }).take(1500),
    () => fileOf({ memberId: 3n }).take(1500),
    takeTruncated,
  ]) {
    file.write("a\nb", 1000);
    assert.deepEqual([take(), fileSystem.list("/data/member")], [null, []]);
  }
  assert.equal(warnings, 5);
});

import assert from "node:assert/strict";
import { test } from "node:test";
import { bytesToUtf8 } from "@kvorum/base";
import { readIdentity, writeIdentity } from "./identity-file.ts";
import { freshDisk } from "./testing/wal-fixture.ts";

const PATH = "/data/member/kvorum.id";
const IDENTITY = { clusterId: 0xcdf818194e3a8c32n, memberId: 0x8e9e05c52164694dn };
const STORED = "cdf818194e3a8c32 8e9e05c52164694d f331904f\n";

test("the identity file keeps its format, and a corrupt one is ignored and rewritten", () => {
  const disk = freshDisk();
  const fileSystem = disk.fileSystem();
  for (let offset = 0; offset < STORED.length; offset++) {
    assert.equal(readIdentity(fileSystem, "/data"), null);
    writeIdentity(fileSystem, "/data", IDENTITY);
    assert.equal(bytesToUtf8(fileSystem.open(PATH, "read").read(0, 99)), STORED);
    assert.deepEqual(readIdentity(fileSystem, "/data"), IDENTITY);
    fileSystem.open(PATH, "write").sync();
    disk.damage(PATH, { offset, mask: 1 });
  }
});

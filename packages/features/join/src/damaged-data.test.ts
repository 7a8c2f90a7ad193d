import assert from "node:assert/strict";
import { mkdirSync, readdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { NodeFileSystem } from "@kvorum/storage";
import { TemporaryDirectory } from "@kvorum/testkit";
import { DamagedData } from "./damaged-data.ts";

test("a move that is interrupted at any rename is completed, and overwrites nothing", (t) => {
  using root = TemporaryDirectory.create({ name: "damaged" });
  const fileSystem = new NodeFileSystem({ isSynced: false });
  const data = new DamagedData(fileSystem, {
    dataDir: join(root.path, "data"),
    walDir: join(root.path, "wal"),
  });
  const { mock } = t.mock.method(fileSystem, "rename");
  const expected: string[] = [];
  for (const step of [0, 1, 2]) {
    for (const file of ["data/member/kvorum.mdb", "wal/0.wal", "wal/1.wal"]) {
      mkdirSync(dirname(join(root.path, file)), { recursive: true });
      writeFileSync(join(root.path, file), "");
      expected.push(
        file.replace("data/", `data/damaged-${step}/`).replace("wal/", `wal/.damaged-${step}/`),
      );
    }
    assert.equal(data.resume(), null);
    mock.mockImplementationOnce(() => assert.fail("interrupted"), mock.callCount() + step);
    assert.throws(() => data.moveAside(step), /interrupted/);
    assert.notEqual(data.resume(), null);
    assert.equal(data.lastMoveMs, step);
  }
  const files = readdirSync(root.path, { recursive: true, encoding: "utf8" }).filter((name) =>
    /\.(wal|mdb)$/.test(name),
  );
  assert.deepEqual(files.sort(), expected.sort());
});

import assert from "node:assert/strict";
import { chownSync, mkdirSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { NodeFileSystem } from "@kvorum/storage";
import { TemporaryDirectory } from "@kvorum/testkit";
import { Replacement } from "./replacement.ts";

for (const occupied of ["wal", "data/member/wal"]) {
  test(`a restore with a separate WAL needs --replace if only ${occupied} holds data`, () => {
    using directory = TemporaryDirectory.create({ name: "replacement" });
    const destination = {
      fileSystem: new NodeFileSystem(),
      dataDirectory: join(directory.path, "data"),
      walDirectory: join(directory.path, "wal"),
      release: null,
    };
    mkdirSync(destination.walDirectory);
    assert.doesNotThrow(() => new Replacement(destination, false));
    mkdirSync(join(directory.path, occupied), { recursive: true });
    writeFileSync(join(directory.path, occupied, "0000000000000000-0000000000000000.wal"), "x");
    assert.throws(() => new Replacement(destination, false), /holds data; add --replace/);
    assert.doesNotThrow(() => new Replacement(destination, true));
  });
}

test("the directory of a replaced WAL belongs to the data's owner", {
  skip: process.getuid?.() !== 0 && "needs root",
}, () => {
  using directory = TemporaryDirectory.create({ name: "replacement" });
  const [dataDirectory, walDirectory] = [join(directory.path, "data"), join(directory.path, "wal")];
  for (const path of [dataDirectory, walDirectory]) mkdirSync(path);
  chownSync(dataDirectory, 1234, 1234);
  writeFileSync(join(walDirectory, "0000000000000000-0000000000000000.wal"), "x");
  const fileSystem = new NodeFileSystem();
  using replacement = new Replacement(
    { fileSystem, dataDirectory, walDirectory, release: null },
    true,
  );
  replacement.lock();
  mkdirSync(join(replacement.staged.dataDirectory, "member"));
  mkdirSync(replacement.staged.walDirectory!);
  assert.deepEqual(
    replacement.commit(1).map((path) => statSync(path).uid),
    [1234],
  );
});

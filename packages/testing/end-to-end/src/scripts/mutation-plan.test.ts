import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import { repositoryRoot } from "@kvorum/base/testing";

const { planMutation } = await import(
  pathToFileURL(join(repositoryRoot, "scripts/mutation-plan.mjs")).href
);
const storage = join(repositoryRoot, "packages/core/storage");
const WAL = "src/wal/wal.ts";

test("npm run mutate selects the lines, and the unit tests of their directory", () => {
  const { folder, config } = planMutation([`${WAL}:5,10-20`, "src/wal/repair.ts"], storage);
  assert.equal(folder, storage);
  assert.deepEqual(config.mutate, [`${WAL}:5-5`, `${WAL}:10-20`, "src/wal/repair.ts"]);
  assert.ok(config.tap.testFiles.includes("src/wal/wal.test.ts"));
  for (const file of config.tap.testFiles) assert.match(file, /^src\/wal\/[\w-]+\.test\.ts$/);
  const chosen = planMutation([WAL, "--tests=src/wal/crash-states"], storage);
  assert.deepEqual(chosen.config.tap.testFiles, ["src/wal/crash-states.integration.test.ts"]);
});

test("npm run mutate rejects arguments with which it would test nothing", () => {
  assert.throws(() => planMutation([], storage), /a file is required/);
  assert.throws(() => planMutation(["src/wal"], storage), /not a source file/);
  assert.throws(() => planMutation([WAL, "--tests=raft"], storage), /not in the package/);
  for (const lines of ["", "0", "9-3", "1-99999", "a", "1-2-3"])
    assert.throws(() => planMutation([`${WAL}:${lines}`], storage), /not a range/, lines);
});

test("the repository's lockfile does not install Stryker", () => {
  assert.ok(!readFileSync(join(repositoryRoot, "package-lock.json"), "utf8").includes("stryker"));
});

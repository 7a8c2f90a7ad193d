import assert from "node:assert/strict";
import { mkdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import { repositoryRoot } from "@kvorum/base/testing";
import { TemporaryDirectory } from "@kvorum/testkit";

test("the package has the notices of the libraries that are compiled into its addons", async () => {
  const script = pathToFileURL(join(repositoryRoot, "scripts/release/install-scripts.mjs"));
  const { removeInstallScripts } = await import(script.href);
  using stage = TemporaryDirectory.create({ name: "notices" });
  mkdirSync(join(stage.path, "dist"));
  removeInstallScripts({ dependencies: {}, optionalDependencies: {} }, stage.path);
  const notices = readFileSync(join(stage.path, "dist/LICENSES.txt"), "utf8");
  for (const notice of [
    /Howard Chu[\s\S]*The OpenLDAP Public License/,
    /LZ4[\s\S]*Yann Collet/,
    /Node\.js API collaborators/,
    /Daan Leijen[\s\S]*Permission is hereby granted/,
  ])
    assert.match(notices, notice);
});

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { repositoryRoot } from "@kvorum/testkit";

for (const folder of [".", "site"]) {
  test(`npm has no install script to warn about in "${folder}"`, () => {
    const read = (file: string) =>
      JSON.parse(readFileSync(join(repositoryRoot, folder, file), "utf8"));
    const withScripts = Object.entries<{ hasInstallScript?: true }>(
      read("package-lock.json").packages,
    )
      .filter(([, { hasInstallScript }]) => hasInstallScript)
      .map(([path]) => path.split("node_modules/").at(-1));
    assert.deepEqual(new Set(Object.keys(read("package.json").allowScripts)), new Set(withScripts));
  });
}

import assert from "node:assert/strict";
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { repositoryRoot } from "@kvorum/testkit";

test("only the shell opens a modal element without a dialog ID", () => {
  const cwd = join(repositoryRoot, "packages/features/console/src");
  const exclude = ["shell/**", "ui/dialogs/**", "**/*.test.ts"];
  const files = globSync("**/*.{ts,tsx}", { cwd, exclude });
  assert.ok(files.length > 0);
  const opensModal = (file: string) =>
    /<dialog\b|dialogs\/modal\.tsx/.test(readFileSync(join(cwd, file), "utf8"));
  assert.deepEqual(files.filter(opensModal), []);
});

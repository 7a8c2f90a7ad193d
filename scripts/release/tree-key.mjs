// Identifies the committed files that a release check depends on.

import { createHash } from "node:crypto";
import { join } from "node:path";
import { output } from "../setup.mjs";
import { root } from "../workspaces.mjs";

/** Markdown, the manual's images and the saved figures, as `git ls-tree` lists them. */
const DOCUMENTATION = /\.md$|\tdocs\/images\/|\tpackages\/testing\/bench\/(disk-)?results\.json$/;
/** A test file among the examples or the test data is another test's input, and does not match. */
const TEST = /\tpackages\/(?!.*\/(testdata|fixtures)\/).*\/src\/.*\.test\.ts$/;

/**
 * Returns a hash of the product and the harnesses, which is a commit's tree without the documentation
 * and the test files.
 * @param check.tests - the absolute paths of test files that are included in the hash.
 * @param check.omitted - the absolute paths of harness modules that are excluded from the hash.
 * @param check.pages - Markdown files whose code blocks and inline commands are included in the hash.
 */
export function treeKey(
  { tests = [], omitted = [], pages = [] } = {},
  { cwd = root, commit = "HEAD" } = {},
) {
  const git = (...args) => output("git", args, { cwd });
  const included = new Set(tests);
  const excluded = new Set(omitted);
  const pathOf = (entry) => join(cwd, entry.slice(entry.indexOf("\t") + 1));
  const files = git("ls-tree", "-rz", "--end-of-options", commit)
    .split("\0")
    .filter((entry) => !DOCUMENTATION.test(entry) && !excluded.has(pathOf(entry)))
    .filter((entry) => !TEST.test(entry) || included.has(pathOf(entry)));
  const commands = pages
    .flatMap((page) => git("show", `${commit}:${page}`).match(/```.*?```|`[^`]+`/gs) ?? [])
    .filter((code) => /\s/.test(code));
  return createHash("sha256")
    .update(JSON.stringify([files, commands]))
    .digest("hex")
    .slice(0, 16);
}

/** Returns the first seed of the overlapping faults, so that each change of the code tries new ones. */
export const seedOf = (key) => Number.parseInt(key.slice(0, 7), 16);

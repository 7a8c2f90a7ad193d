// Identifies the committed files that a release check depends on.

import { createHash } from "node:crypto";
import { output } from "../setup.mjs";
import { root } from "../workspaces.mjs";

/** Markdown, the manual's images and the saved figures, as `git ls-tree` lists them. */
const DOCUMENTATION = /\.md$|\tdocs\/images\/|\tpackages\/testing\/bench\/(disk-)?results\.json$/;

/**
 * Returns a hash of a commit's tree without the documentation.
 * @param check.pages - Markdown files whose code blocks and inline commands are included in the hash.
 */
export function treeKey({ pages = [] } = {}, { cwd = root, commit = "HEAD" } = {}) {
  const git = (...args) => output("git", args, { cwd });
  const files = git("ls-tree", "-rz", "--end-of-options", commit)
    .split("\0")
    .filter((entry) => !DOCUMENTATION.test(entry));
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

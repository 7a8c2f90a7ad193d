// Checks that a checkout is the release that its tag names, and reads the release notes.

import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { output } from "../../setup.mjs";

/**
 * @param {string} cwd - the checkout
 * @param {import("./arguments.mjs").Release} release
 * @returns {{ commit: string, notes: string }}
 * @throws Error if the checkout must not be published under the release's tag.
 */
export function readSource(cwd, release) {
  const { tag } = release;
  const { version } = JSON.parse(readFileSync(join(cwd, "package.json"), "utf8"));
  if (version !== release.version) {
    throw new Error(`the tag ${tag} differs from the version in package.json, ${version}`);
  }
  // Untracked files count, because `npm pack` would include those in docs and examples.
  const changes = output("git", ["status", "--porcelain", "--untracked-files=normal"], { cwd });
  if (changes !== "") throw new Error(`the tree has uncommitted changes:\n${changes.trimEnd()}`);
  const commit = output("git", ["rev-parse", "HEAD"], { cwd }).trim();
  const lookup = ["rev-parse", "--quiet", "--verify", `refs/tags/${tag}^{commit}`];
  const tagged = spawnSync("git", lookup, { cwd, encoding: "utf8" }).stdout.trim();
  if (tagged === "") throw new Error(`the tag ${tag} does not exist`);
  if (tagged !== commit) throw new Error(`the tag ${tag} is not the checked-out commit`);
  return { commit, notes: releaseNotes(readFileSync(join(cwd, "CHANGELOG.md"), "utf8"), release) };
}

/** Returns the version's section of the changelog, with its links pointing into the tagged tree. */
function releaseNotes(changelog, { version, tag, repository }) {
  const heading = `${version}\n`;
  const section = changelog.split(/^## /m).find((text) => text.startsWith(heading));
  const notes = section?.slice(heading.length).trim();
  if (!notes) throw new Error(`CHANGELOG.md has no entries under "## ${version}"`);
  return `${notes}\n`.replace(/(?<=\]\()(?![a-z]+:)[^)\s]+/g, (target) => {
    const path = target.startsWith("#") ? `CHANGELOG.md${target}` : target;
    return `${repository}/blob/${tag}/${path}`;
  });
}

// Finds the packages that `npm test -- --changed` tests.

import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { output } from "./setup.mjs";
import { root, workspaceOf, workspaces } from "./workspaces.mjs";

/** Lists the files that differ from the upstream branch, or from HEAD if there is none. */
export function changedFiles() {
  const fork = spawnSync("git", ["merge-base", "HEAD", "@{upstream}"], { cwd: root });
  const base = fork.status === 0 ? String(fork.stdout).trim() : "HEAD";
  const names =
    output("git", ["diff", "-z", "--name-only", "--no-renames", base]) +
    output("git", ["ls-files", "-z", "--others", "--exclude-standard"]);
  return names
    .split("\0")
    .filter((name) => name !== "")
    .map((name) => join(root, name));
}

/** Returns the packages that contain `files`, and those whose code or tests can import them. */
export function affectedWorkspaces(files) {
  // A file outside the packages, such as a build script or a manual page, can affect any test.
  if (files.some((file) => workspaceOf(file) === undefined)) return new Set(workspaces);
  const dependents = (field, { manifest: { name } }) =>
    workspaces.filter(({ manifest }) => name in (manifest[field] ?? {}));
  const affected = new Set(files.map(workspaceOf));
  // Iterating over a Set also visits the elements that are added during the loop.
  for (const workspace of affected) {
    for (const dependent of dependents("dependencies", workspace)) affected.add(dependent);
  }
  return new Set([...affected].flatMap((one) => [one, ...dependents("devDependencies", one)]));
}

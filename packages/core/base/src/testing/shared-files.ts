/**
 * Test data from other projects that is not part of this repository. It is stored in `../shared`,
 * relative to the repository root. Tests that need it are skipped if it is missing.
 */

import { existsSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";

/** The directory that holds the workspaces' package.json. */
export const repositoryRoot: string = findRoot(dirname(fileURLToPath(import.meta.url)));

/** Returns the path of a shared file or directory, or null if it does not exist. */
export function sharedPath(relative: string): string | null {
  const path = join(repositoryRoot, "..", "shared", relative);
  return existsSync(path) ? path : null;
}

/** The value of a test's `skip` option for a test that reads these shared files. */
export function skipWithoutShared(...relatives: readonly string[]): string | false {
  const missing = relatives.filter((relative) => sharedPath(relative) === null);
  return missing.length === 0 ? false : `shared files missing: ${missing.join(", ")}`;
}

function findRoot(start: string): string {
  let directory = start;
  for (;;) {
    const manifest = join(directory, "package.json");
    if (existsSync(manifest)) {
      const parsed: unknown = JSON.parse(readFileSync(manifest, "utf8"));
      if (typeof parsed === "object" && parsed !== null && "workspaces" in parsed) return directory;
    }
    const parent = dirname(directory);
    if (parent === directory) throw new Error(`no workspace root above ${start}`);
    directory = parent;
  }
}

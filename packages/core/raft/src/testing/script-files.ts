/** Finds script files on disk. Only tests import this module. */

import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

export interface ScriptFile {
  readonly name: string;
  readonly path: string;
  readonly text: string;
}

/** The directory of this package's scripts. */
export const ownFolder = fileURLToPath(new URL("../../testdata", import.meta.url));

/** Returns the scripts in a directory, sorted by name. Skips hidden and backup files. */
export function scriptsIn(folder: string): ScriptFile[] {
  return readdirSync(folder)
    .filter((name) => name.endsWith(".txt") && !name.startsWith("."))
    .sort()
    .map((name) => {
      const path = join(folder, name);
      return { name, path, text: readFileSync(path, "utf8") };
    });
}

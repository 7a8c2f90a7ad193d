/** Locates the recorded outputs of etcd 3.7.1. Imported only by tests. */

import { existsSync } from "node:fs";
import path from "node:path";
import { fileURLToPath } from "node:url";

/**
 * Returns the path of a recording in `shared/golden` next to the repository, or null if it is
 * missing.
 */
export function goldenFile(name: string): string | null {
  let directory = path.dirname(fileURLToPath(import.meta.url));
  while (path.dirname(directory) !== directory) {
    const candidate = path.join(path.dirname(directory), "shared", "golden", name);
    if (existsSync(path.join(directory, "biome.json")) && existsSync(candidate)) return candidate;
    directory = path.dirname(directory);
  }
  return null;
}

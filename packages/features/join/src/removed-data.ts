/**
 * `--join-after-removal`: moves the data of a removed member aside, so that the next startup does
 * not use it.
 */

import { renameSync, rmSync, statSync } from "node:fs";
import { resolve } from "node:path";

const REMOVED = "member.removed";

/**
 * Moves the member's data aside. Replaces the data from any earlier removal, so that the volume
 * holds at most one stale copy.
 */
export function moveDataAside(dataDir: string): string {
  const path = resolve(dataDir, REMOVED);
  rmSync(path, { recursive: true, force: true });
  renameSync(resolve(dataDir, "member"), path);
  return path;
}

/** Returns the wall-clock time at which data was last moved aside, or null. */
export function removalTimeMs(dataDir: string): number | null {
  return statSync(resolve(dataDir, REMOVED), { throwIfNoEntry: false })?.ctimeMs ?? null;
}

/** Removes old segments from a live WAL. The caller determines which are still needed. */

import { join } from "node:path";
import type { FileSystem } from "../file-system.ts";
import { listSegments } from "./segment-name.ts";

/**
 * Removes the oldest segments beyond `keep`, stopping at the first locked one. Returns the removed
 * names.
 */
export function purgeSegments(options: {
  fileSystem: FileSystem;
  directory: string;
  keep: number;
}): string[] {
  const { fileSystem, directory } = options;
  const segments = listSegments(fileSystem, directory);
  const removed: string[] = [];
  for (const segment of segments.slice(0, Math.max(0, segments.length - options.keep))) {
    const path = join(directory, segment.name);
    const file = fileSystem.open(path, "write");
    try {
      if (!file.lock()) break;
      fileSystem.remove(path);
      removed.push(segment.name);
    } finally {
      file.close();
    }
  }
  return removed;
}

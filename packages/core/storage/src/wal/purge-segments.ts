/** Removes old segments from a live WAL. The caller determines which are still needed. */

import { join } from "node:path";
import type { FileSystem } from "../file-system.ts";
import { RETENTION_RESERVE_BYTES } from "../limits.ts";
import { listSegments, type SegmentName } from "./segment-name.ts";

/** Prevents the purge from removing segments that a reader of the log still needs. */
export interface LogRetention {
  /** Index of the first entry to keep. The reader advances this index as it reads. */
  firstIndex: number;
  /**
   * Maximum total size of the retained segments. Above this limit, the oldest segments are removed
   * even if the reader still needs them. They are also removed if the disk is getting full.
   */
  readonly maxBytes: number;
}

/**
 * Removes the oldest segments until `keep` remain, stopping early at the first locked or retained
 * segment. Returns the names of the removed segments.
 */
export function purgeSegments(options: {
  fileSystem: FileSystem;
  directory: string;
  keep: number;
  retentions?: readonly LogRetention[];
}): string[] {
  const { fileSystem, directory, retentions = [] } = options;
  const segments = listSegments(fileSystem, directory);
  const sizeOf = ({ name }: SegmentName): number =>
    fileSystem.status(join(directory, name))?.sizeBytes ?? 0;
  const retained = retentions.map((retention) => retainedCount(segments, retention, sizeOf));
  let keep = Math.max(options.keep, ...retained);
  if (keep > options.keep) {
    const extraSizes = segments.toReversed().slice(options.keep).map(sizeOf);
    const freeBytes = fileSystem.freeBytes?.(directory) ?? Number.POSITIVE_INFINITY;
    keep = Math.min(keep, options.keep + affordableCount(extraSizes, freeBytes));
  }
  const removed: string[] = [];
  for (const segment of segments.slice(0, Math.max(0, segments.length - keep))) {
    const path = join(directory, segment.name);
    using file = fileSystem.open(path, "write");
    if (!file.lock()) break;
    fileSystem.remove(path);
    removed.push(segment.name);
  }
  return removed;
}

/**
 * Returns how many of the extra segments, newest first, the disk can afford. They may take half of
 * the space that would be free without them, less a reserve.
 */
function affordableCount(sizes: readonly number[], freeBytes: number): number {
  const availableBytes = sizes.reduce((sum, size) => sum + size, freeBytes);
  let leftBytes = (availableBytes - RETENTION_RESERVE_BYTES) / 2;
  let count = 0;
  for (const size of sizes) {
    leftBytes -= size;
    if (leftBytes < 0) break;
    count++;
  }
  return count;
}

/** Returns how many of the newest segments the retention keeps. */
function retainedCount(
  segments: readonly SegmentName[],
  { firstIndex, maxBytes }: LogRetention,
  sizeOf: (segment: SegmentName) => number,
): number {
  let count = 0;
  let bytes = 0;
  for (const segment of segments.toReversed()) {
    bytes += sizeOf(segment);
    if (bytes > maxBytes) break;
    count++;
    if (segment.index <= firstIndex) break;
  }
  return count;
}

/**
 * Counts the writes and flushes of a block device, for all processes. `/proc/PID/io` would overstate a
 * member's writes, because it counts a whole folio of the page cache when one block changes.
 */

import { existsSync, readFileSync, statSync } from "node:fs";
import { LoadError } from "./load-run.ts";

const SECTOR_BYTES = 512;
const WRITES_FIELD = 4;
const WRITTEN_SECTORS_FIELD = 6;
const FLUSHES_FIELD = 15;

/** Returns the statistics file of the device that stores `path`, or null if it has none. */
export function deviceStatistics(path: string): string | null {
  const { dev } = statSync(path);
  const [major, minor] = [(dev >>> 8) & 0xfff, (dev & 0xff) | ((dev >>> 12) & 0xfff00)];
  const file = `/sys/dev/block/${major}:${minor}/stat`;
  return existsSync(file) ? file : null;
}

/** @throws LoadError if `path` is not on a block device. */
export function deviceCounters(path: string): {
  writes: number;
  writtenBytes: number;
  flushes: number;
} {
  const file = deviceStatistics(path);
  if (file === null) throw new LoadError(`${path} is not on a block device; use --directory`);
  const fields = readFileSync(file, "latin1").trim().split(/\s+/);
  return {
    writes: Number(fields[WRITES_FIELD]),
    writtenBytes: Number(fields[WRITTEN_SECTORS_FIELD]) * SECTOR_BYTES,
    flushes: Number(fields[FLUSHES_FIELD]),
  };
}

/**
 * Overrides two WAL options for every simulated member: the segment size and the clock that times
 * syncs. Production members leave both at their defaults.
 */

import { Wal } from "@kvorum/storage";
import { ProcessFileSystem } from "./disk.ts";

type CreateOptions = Parameters<typeof Wal.create>[0];
type OpenOptions = Parameters<typeof Wal.open>[0];

/**
 * Applies the overrides to all WALs opened from now on. Returns a function that removes the
 * overrides.
 */
export function setWalDefaults(segmentBytes: number): () => void {
  const { create, open } = Wal;
  const withDefaults = <T extends CreateOptions | OpenOptions>(options: T): T => {
    const { fileSystem } = options;
    if (!(fileSystem instanceof ProcessFileSystem)) return options;
    return { ...options, segmentBytes, nowMs: () => fileSystem.nowMs() };
  };
  Wal.create = (options) => create.call(Wal, withDefaults(options));
  Wal.open = (options) => open.call(Wal, withDefaults(options));
  return () => {
    Wal.create = create;
    Wal.open = open;
  };
}

/**
 * Replaces the file of an open store. `RenamingSwap` needs a file system that can move open files,
 * and `ReopeningSwap` works on the others.
 */

import type { LentFile } from "./backend-port.ts";

/**
 * The file at `path` must be durable and closed. No commit may be in flight, and none may start
 * until the returned promise settles.
 */
export interface StoreSwap {
  /** See `Backend.lendFile`. */
  lendFile(): LentFile | null;
  /**
   * Switches to a compact copy of the store. On failure, the copy is removed and the store keeps its
   * file. If it is uncertain which file a restart would find, the backend fails instead.
   */
  installCompactCopy(path: string): Promise<void>;
  /**
   * Switches to a file with other contents, and calls `switched` before any other code runs. The
   * caller must treat a rejection as fatal.
   */
  installSnapshot(path: string, switched: () => void): Promise<void>;
}

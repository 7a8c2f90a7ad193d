/**
 * Root may maintain the data of a member that runs as another user, and that user could not open
 * files created by root. New files therefore get the same owner as the database.
 */

import { chownSync, existsSync, statSync } from "node:fs";

/** Changes the owner of the given files to the database's owner. Skips files that do not exist. */
export type GiveToOwner = (...paths: readonly string[]) => void;

export function ownerOf(databasePath: string): GiveToOwner {
  const { uid, gid } = statSync(databasePath);
  return (...paths) => {
    if (process.getuid?.() !== 0) return;
    for (const path of paths) if (existsSync(path)) chownSync(path, uid, gid);
  };
}

/**
 * Gives new files the same owner as the database. An operator may run maintenance as root while the
 * member runs as another user, who could not open files owned by root.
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

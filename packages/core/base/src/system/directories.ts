/** Directory operations that Node.js does not provide in the same form on every system. */

import { renameSync, rmdirSync, statSync } from "node:fs";

/** The flags with which to open a directory for fsync. Windows needs write access. */
export const DIRECTORY_SYNC_FLAGS: "r" | "r+" = process.platform === "win32" ? "r+" : "r";

/** Like `renameSync`, but replaces an empty directory on Windows too. There it is not atomic. */
export function renameOver(from: string, to: string): void {
  if (process.platform === "win32" && isDirectory(to) && isDirectory(from)) rmdirSync(to);
  renameSync(from, to);
}

function isDirectory(path: string): boolean {
  return statSync(path, { throwIfNoEntry: false })?.isDirectory() === true;
}

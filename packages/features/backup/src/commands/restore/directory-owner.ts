import { statSync } from "node:fs";
import { dirname, resolve } from "node:path";
import { shellWord } from "@kvorum/base";

/**
 * Returns a warning if root has written `directory` inside another user's directory. The member
 * probably runs as that user, who cannot read the new files.
 * @param writerUid - the user that wrote the directory.
 */
export function describeOwnerMismatch(
  directory: string,
  writerUid: number | undefined,
): string | null {
  const { uid, gid } = statSync(dirname(resolve(directory)));
  if (writerUid !== 0 || uid === 0) return null;
  return `Warning: only root can read the restored data. If the member runs as the owner of the parent directory, run: chown -R ${uid}:${gid} ${shellWord(directory)}`;
}

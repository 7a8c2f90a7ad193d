/** Opens the file argument of a command that inspects a backup or a member's database. */

import { type CommandCall, CommandError, ExitCode, Progress } from "@kvorum/command-kit";
import { RestoreError, verifySnapshotChecksum, wrapExpectedError } from "@kvorum/offline";
import { NodeFileSystem } from "@kvorum/storage";
import { type LockedFile, openToRead } from "./open-file.ts";

/**
 * Opens a backup or database file. For a saved snapshot, first verifies the SHA-256 unless
 * --skip-hash-check is set. etcd skips this check. Kvorum performs it so that a backup that passes
 * inspection can also be restored.
 * @param options - see `openToRead`
 */
export async function openBackup(
  call: CommandCall,
  path: string,
  options: { readonly exitCode: number; readonly timeoutNs: bigint },
): Promise<LockedFile> {
  const file = await openToRead(call, path, options);
  if (call.flags.bool("skip-hash-check")) return file;
  const fileSystem = new NodeFileSystem();
  const progress = new Progress(call.terminal, call.flags.string("write-out"));
  try {
    progress.begin(`verifying ${path}`, file.database.sizeBytes);
    const onProgress = (doneBytes: number): void => progress.at(doneBytes);
    verifySnapshotChecksum({ fileSystem, path, isOptional: true, onProgress });
    return file;
  } catch (error) {
    await file.close();
    if (!(error instanceof RestoreError)) throw wrapExpectedError(error);
    const message = `snapshot file integrity check failed. 1 errors found.\n${error.message} (${path})`;
    throw new CommandError(ExitCode.Error, message, error);
  } finally {
    progress.end();
  }
}

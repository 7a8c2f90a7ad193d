/** The file or stream that receives the log. Writes run on the thread pool, so they never block the member. */

import { fdatasync, fstatSync, write } from "node:fs";
import { promisify } from "node:util";
import { NodeFileSystem, syncParent } from "@kvorum/storage";

export interface Destination {
  /** Resolves with the number of bytes written, which may be less than the length of `bytes`. */
  append(bytes: Uint8Array, startsLine: boolean): Promise<number>;
  /** Makes the appended bytes durable, if the destination is a file that is meant to be synced. */
  sync(): Promise<void>;
  close(): void;
}

/** @param newPath - the file's path, if its name is not durable yet. */
export async function syncFile(descriptor: number, newPath: string | null): Promise<void> {
  try {
    await promisify(fdatasync)(descriptor);
    if (newPath !== null) syncParent(new NodeFileSystem(), newPath);
  } catch (error) {
    // A file system that does not support syncs must not stop the member from serving.
    const { code } = ((error as Error).cause ?? error) as NodeJS.ErrnoException;
    if (code !== "EINVAL" && code !== "ENOTSUP") throw error;
  }
}

export function openStdout(isSynced: boolean): Destination {
  // Creating process.stdout makes a pipe non-blocking, so a stalled reader cannot occupy a thread.
  const { fd } = process.stdout;
  const needsSync = isSynced && fstatSync(fd).isFile();
  return {
    async append(bytes) {
      try {
        return (await promisify(write)(fd, bytes)).bytesWritten;
      } catch (error) {
        if ((error as NodeJS.ErrnoException).code === "EAGAIN") return 0;
        throw error;
      }
    },
    async sync() {
      if (needsSync) await syncFile(fd, null);
    },
    close() {},
  };
}

/** The file or stream that receives the log. Writes run on the thread pool, so they never block the member. */

import { write } from "node:fs";
import { promisify } from "node:util";

export interface Destination {
  /** Resolves with the number of bytes written, which may be less than the length of `bytes`. */
  append(bytes: Uint8Array, startsLine: boolean): Promise<number>;
  close(): void;
}

export function openStdout(): Destination {
  // Creating process.stdout makes a pipe non-blocking, so a stalled reader cannot occupy a thread.
  const { fd } = process.stdout;
  return {
    async append(bytes) {
      try {
        return (await promisify(write)(fd, bytes)).bytesWritten;
      } catch (error) {
        if ((error as NodeJS.ErrnoException).code === "EAGAIN") return 0;
        throw error;
      }
    },
    close() {},
  };
}

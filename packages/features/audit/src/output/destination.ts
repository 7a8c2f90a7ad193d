/** The file or stream that receives the log. Writes run on the thread pool, so they never block the member. */

import { write } from "node:fs";
import { open } from "node:fs/promises";
import { promisify } from "node:util";
import type { Clock } from "@kvorum/base";
import { RotatingFile, type RotationSettings } from "@kvorum/telemetry";

export interface Destination {
  /** Resolves with the number of bytes written, which may be less than the length of `bytes`. */
  append(bytes: Uint8Array, startsLine: boolean): Promise<number>;
  close(): void;
}

/** Only the owner may access the log, because keys and user names are confidential. */
const FILE_MODE = 0o600;
const NEWLINE = Uint8Array.of(0x0a);

/** @throws the system error */
export async function openFile(path: string, rotation: RotationSettings, clock: Clock) {
  const file = new RotatingFile(path, rotation, clock, FILE_MODE);
  try {
    // A crash or a full disk may have left a partial record. Terminate that line, so that the next
    // record starts on a new line.
    if (await endsMidLine(path)) await file.append(NEWLINE, false);
  } catch (error) {
    file.close();
    throw error;
  }
  return file;
}

async function endsMidLine(path: string): Promise<boolean> {
  const handle = await open(path, "r");
  try {
    const { size } = await handle.stat();
    if (size === 0) return false;
    const { buffer } = await handle.read(Buffer.alloc(1), 0, 1, size - 1);
    return buffer[0] !== NEWLINE[0];
  } finally {
    await handle.close();
  }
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

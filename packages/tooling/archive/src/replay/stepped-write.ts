/** Writes a large file to a disk that a running member may be using. */

import { open } from "node:fs/promises";
import { SHARED_DISK_STEP_BYTES } from "../limits.ts";

/** Creates or replaces the file. Syncs it in small steps, because the member's WAL waits for each. */
export async function writeInSteps(path: string, chunks: AsyncIterable<Uint8Array>): Promise<void> {
  const file = await open(path, "w");
  try {
    let unsyncedBytes = 0;
    for await (const chunk of chunks) {
      for (let offset = 0; offset < chunk.length; offset += SHARED_DISK_STEP_BYTES) {
        const step = chunk.subarray(offset, offset + SHARED_DISK_STEP_BYTES);
        await file.writeFile(step);
        unsyncedBytes += step.length;
        if (unsyncedBytes < SHARED_DISK_STEP_BYTES) continue;
        await file.datasync();
        unsyncedBytes = 0;
      }
    }
  } finally {
    await file.close();
  }
}

/**
 * Child process for lmdb-failure.integration.test.ts. Opens a store whose structure may be corrupt, reads all
 * of it, and prints how many records it read and whether all were correct. It is a separate process
 * because LMDB may crash on such a file.
 */

import { bucketNames, readUint64 } from "../backend/buckets.ts";
import { LmdbBackend } from "../backend/lmdb-backend.ts";

const directory = process.argv[2]!;
try {
  const backend = LmdbBackend.open({
    directory,
    timers: { after: () => ({ cancel: () => {} }), soon: () => ({ cancel: () => {} }) },
    onFailure: () => {},
  });
  const view = backend.openView();
  let read = 0;
  let wrong = 0;
  for (const bucket of bucketNames) {
    view.scan(bucket, { start: new Uint8Array(0), end: null }, (key, value) => {
      read++;
      const isRight =
        bucket !== "key" || (value.length === 100 && value[0] === readUint64(key, 0) % 256);
      if (!isRight) wrong++;
      return true;
    });
  }
  console.log(wrong > 0 ? "wrong" : `read ${read}`);
} catch (error) {
  console.log(`refused ${(error as Error).name}`);
}
process.kill(process.pid, "SIGKILL");

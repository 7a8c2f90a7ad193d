/** I/O threads that the tests of a process share, because each takes a while to start. */

import { IoThreads } from "../io-threads.ts";

export const skipThreads = process.platform !== "linux" && "I/O threads need Linux";

let shared: IoThreads | undefined;
let usersCount = 0;

/** The threads keep the process alive until `release` is called. */
export function borrowThreads(): { readonly threads: IoThreads; release(): void } {
  if (shared === undefined) (shared = new IoThreads(1)).start();
  const threads = shared;
  usersCount++;
  for (const { worker } of threads.hosts) worker.ref();
  const release = (): void => {
    if (--usersCount === 0) for (const { worker } of threads.hosts) worker.unref();
  };
  return { threads, release };
}

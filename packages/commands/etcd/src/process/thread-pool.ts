/**
 * Sizes libuv's thread pool. On a stalled disk, each pending file operation holds a thread: for the
 * WAL, its next segment, a commit, a copy of the store, a local and a received snapshot, the audit
 * log, the revision times, and two for the peers' releases. Password checks need two more.
 */

const POOL_THREADS = 12;

/** Call before the first asynchronous file operation, which starts the pool. */
export function sizeThreadPool(): void {
  process.env["UV_THREADPOOL_SIZE"] ||= String(POOL_THREADS);
}

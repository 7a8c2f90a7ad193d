/**
 * Writes a very large store batch on a dedicated worker thread, which exits afterwards. The thread
 * uses the same entry point as the reader threads, so that a bundle needs only one file for both
 * kinds of thread.
 */

import { type MessagePort, Worker } from "node:worker_threads";
import { messageOf } from "@kvorum/base";
import { type CommitPart, type CommitThread, ReceivedBatch } from "@kvorum/storage";
import { readerThreadUrl } from "./thread-readers.ts";

/** The `workerData` that selects the commit role. */
export const COMMITS = "commits";

type ToCommitThread =
  | { readonly part: CommitPart }
  | { readonly commit: { readonly path: string; readonly isSynced: boolean } };

/** The commit's result. A failure has the error message and LMDB's error code, if any. */
type Outcome = { readonly failure: null | { readonly reason: string; readonly code: unknown } };

export function openCommitThread(): CommitThread {
  const worker = new Worker(readerThreadUrl, { workerData: COMMITS });
  const outcome = new Promise<void>((resolve, reject) => {
    worker.on("message", ({ failure }: Outcome) => {
      if (failure === null) resolve();
      else reject(Object.assign(new Error(failure.reason), { code: failure.code }));
    });
    worker.on("error", reject);
    worker.on("exit", () => reject(new Error("the commit thread exited")));
  });
  // Avoid an unhandled rejection; the caller of `commit` receives the error.
  outcome.catch(() => {});
  const tell = (message: ToCommitThread, transferred: ArrayBuffer[] = []): void =>
    worker.postMessage(message, transferred);
  return {
    add: (part) => tell({ part }, part.mains.length > 0 ? [part.values.buffer] : []),
    commit: (commit) => {
      tell({ commit });
      return outcome;
    },
  };
}

/** Runs on the worker thread: receives the batch and commits it. */
export function serveCommit(port: MessagePort): void {
  const batch = new ReceivedBatch();
  const end = (failure: Outcome["failure"]): void => {
    port.postMessage({ failure } satisfies Outcome);
    port.close();
  };
  port.on("message", (message: ToCommitThread) => {
    if ("part" in message) {
      batch.add(message.part);
      return;
    }
    batch.commit(message.commit).then(
      () => end(null),
      (error: unknown) => {
        const reason = messageOf(error);
        end({ reason, code: (error as { code?: unknown }).code });
      },
    );
  });
}

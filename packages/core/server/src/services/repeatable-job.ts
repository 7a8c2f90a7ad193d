/** Runs a time-sliced job that builds a response, and restarts the job if the store is replaced. */

import { RequestError } from "@kvorum/proto";
import type { RunSliced } from "./maintenance.ts";

/**
 * Runs the job created by `begin`, and restarts it if a snapshot from the leader is about to
 * replace the store. Returns a function that cancels the job.
 */
export function runRepeatable<Result>(
  runSliced: RunSliced,
  begin: () => Generator<void, Result>,
  done: (result: Result) => void,
  failed: (error: unknown) => void,
): () => void {
  let stop = (): void => {};
  const run = (): void => {
    // A stopped member rejects the job synchronously.
    let isAccepted = false;
    stop = runSliced(begin(), done, (error) => {
      const isInterrupted = error instanceof RequestError && error.code === "Stopped";
      if (isInterrupted && isAccepted) run();
      else failed(error);
    });
    isAccepted = true;
  };
  run();
  return () => stop();
}

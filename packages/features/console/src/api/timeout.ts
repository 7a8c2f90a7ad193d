import { needsSignIn } from "./credentials.ts";
import { timeoutProblem } from "./problem.ts";

export interface Attempt {
  /** Pass this to every request. After a timeout, its reason is a `Problem`. */
  readonly signal: AbortSignal;
  /** Restarts the timeout. An operation with many requests calls this after each of them. */
  progress(): void;
}

/** Aborts `run` after `timeoutMs` without progress. It never times out while the user signs in. */
export async function withTimeout<Result>(
  run: (attempt: Attempt) => Promise<Result>,
  { signal, timeoutMs, isRead }: { signal: AbortSignal; timeoutMs: number; isRead: boolean },
): Promise<Result> {
  const timeout = new AbortController();
  let timer: ReturnType<typeof setTimeout> | undefined;
  const progress = () => {
    clearTimeout(timer);
    if (!needsSignIn.peek())
      timer = setTimeout(() => timeout.abort(timeoutProblem(timeoutMs, isRead)), timeoutMs);
  };
  // The subscriber is also called immediately.
  const unsubscribe = needsSignIn.subscribe(progress);
  try {
    return await run({ signal: AbortSignal.any([signal, timeout.signal]), progress });
  } finally {
    unsubscribe();
    clearTimeout(timer);
  }
}

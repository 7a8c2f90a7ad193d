/** Lets the shared lock recipe run on the calls of an HTTP request. */

import { pause } from "@kvorum/base/system";
import { type Calls, Problem } from "@kvorum/feature-kit";
import type { RecipeCalls } from "@kvorum/locks";
import { kv, watchMethod } from "@kvorum/transport";
import { LOCK_RETRY_DELAY_MS } from "../limits.ts";

/**
 * @param calls - used for writes, which must not be canceled while in flight.
 * @param waiting - used for reads and watches. Canceling these calls stops the wait and removes the
 *   waiter from the queue.
 */
export function recipeCalls(calls: Calls, waiting: Calls): RecipeCalls {
  let canceledMs: number | undefined;
  waiting.signal.addEventListener("abort", () => {
    canceledMs = calls.host.clock.monotonicMs();
  });
  return {
    throwIfCanceled() {
      if (calls.caller.sender?.isGone) waiting.throwIfCanceled();
    },
    txn: (request) => calls.call(kv.txn, request),
    deleteRange: (request) => calls.call(kv.deleteRange, request),
    async range(request) {
      for (;;) {
        try {
          return await waiting.call(kv.range, request);
        } catch (error) {
          waiting.throwIfCanceled();
          if (!(error instanceof Problem && error.isTransient)) throw error;
        }
        await pause(LOCK_RETRY_DELAY_MS, undefined, calls.host.timers);
      }
    },
    async *watch(createRequest) {
      // A waiter keeps its queue position during a leader election.
      const stream = waiting.open(watchMethod.path, { isStale: true });
      stream.write(watchMethod.encode({ createRequest }));
      yield* waiting.responses(stream, watchMethod.decode);
    },
    withdraw: (request) => calls.host.replica.withdrawWaiter(request, canceledMs),
  };
}

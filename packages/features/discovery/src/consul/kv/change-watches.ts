/** The watches of blocking KV queries. A user's queries for the same keys share one watch. */

import { Calls, type Interval, Problem, toRequest } from "@kvorum/feature-kit";
import { watchMethod } from "@kvorum/transport";
import { idOfIntervals } from "./index-table.ts";

/** Receives the error of the watch, or undefined after a change. */
type Waiter = (error?: unknown) => void;

interface SharedWatch {
  /** The watch reports the changes after this revision. */
  readonly after: number;
  readonly waiters: Set<Waiter>;
  cancel(): void;
}

export class ChangeWatches {
  /** Only watches that the member has accepted, so that a rejection affects no other client. */
  readonly #watches = new Map<string, SharedWatch>();

  /**
   * Waits for the next change in `intervals`, or until `signal` is aborted. It may resolve early. The
   * watch needs no permission check, because its data is not sent to the client.
   * @throws Problem
   */
  next(
    calls: Calls,
    intervals: readonly Interval[],
    after: number,
    signal: AbortSignal,
  ): Promise<void> {
    if (signal.aborted) return Promise.resolve();
    const { identity } = calls.caller;
    const sender = typeof identity === "object" ? identity : { user: "" };
    const id = `${JSON.stringify(sender.user)}${idOfIntervals(intervals)}`;
    const known = this.#watches.get(id);
    const watch =
      known !== undefined && known.after <= after
        ? known
        : this.#open(id, calls, {
            identity: { isPreauthorized: true, ...sender },
            intervals,
            after,
          });
    return new Promise((resolve, reject) => {
      const waiter: Waiter = (error) => {
        signal.removeEventListener("abort", leave);
        if (error === undefined) resolve();
        else reject(error);
      };
      const leave = (): void => {
        watch.waiters.delete(waiter);
        if (watch.waiters.size === 0) watch.cancel();
        resolve();
      };
      watch.waiters.add(waiter);
      signal.addEventListener("abort", leave);
    });
  }

  #open(
    id: string,
    { host, caller }: Calls,
    request: Pick<Calls["caller"], "identity"> & { intervals: readonly Interval[]; after: number },
  ): SharedWatch {
    const { identity, intervals, after } = request;
    // The watch has no sender, because it may outlive the request that opened it.
    const calls = new Calls(host, { address: caller.address, metadata: caller.metadata, identity });
    const stream = calls.open(watchMethod.path, { isStale: true });
    let isCanceled = false;
    const cancel = (): void => {
      isCanceled = true;
      if (this.#watches.get(id) === watch) this.#watches.delete(id);
      stream.cancel("canceled");
    };
    const watch = { after, waiters: new Set<Waiter>(), cancel };
    const untilChanged = async (): Promise<void> => {
      let createdCount = 0;
      for await (const response of calls.responses(stream, watchMethod.decode)) {
        if (response.events.length > 0 || response.compactRevision !== 0) return;
        if (response.canceled) throw new Problem("Unavailable", response.cancelReason);
        if (response.created && ++createdCount === intervals.length && !isCanceled)
          this.#watches.set(id, watch);
      }
      if (!isCanceled) throw new Problem("Stopped");
    };
    const finish: Waiter = (error) => {
      cancel();
      for (const waiter of watch.waiters) waiter(error);
    };
    for (const interval of intervals) {
      const { key, rangeEnd } = toRequest(interval);
      stream.write(
        watchMethod.encode({ createRequest: { key, rangeEnd, startRevision: after + 1 } }),
      );
    }
    untilChanged().then(finish, finish);
    return watch;
  }
}

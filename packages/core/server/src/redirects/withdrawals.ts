/**
 * Removes the keys of canceled lock and election waiters. docs/decisions/0017-isolated-members.md.
 *
 * If every member claims the key of a retried call, a withdrawal is harmless at any time, and is
 * retried until it is applied. Otherwise a late one could release the lock that a retry has acquired.
 * It is then proposed only promptly, and only after a quorum has confirmed the leader.
 *
 * Learners reject such calls, so their release does not matter. An exemption for a learner is valid
 * only promptly after a read index, which shows that the learner has not been promoted.
 */

import { backoff, type Clock } from "@kvorum/base";
import { pause } from "@kvorum/base/system";
import type { Member, Waiter } from "@kvorum/member";
import { type Init, etcdserverpb as pb, type RequestError } from "@kvorum/proto";
import { RequestField } from "@kvorum/store";
import type { RetryTimers } from "./retry-timers.ts";

/** Within this share of the election timeout, a withdrawal is prompt. */
const PROMPT_ELECTIONS = 0.5;
/** The delay before a retry doubles between these limits. */
const MIN_RETRY_DELAY_MS = 10;
const MAX_RETRY_DELAY_MS = 1000;

export class Withdrawals {
  readonly #replica: Member;
  readonly #clock: Clock;
  readonly #timers: RetryTimers;

  constructor(replica: Member, { clock, timers }: { clock: Clock; timers: RetryTimers }) {
    this.#replica = replica;
    this.#clock = clock;
    this.#timers = timers;
  }

  /**
   * Runs the transaction as root, because the caller may have lost its token or permissions. Resolves
   * when it is applied or dropped, or after an election timeout. It then continues in the background.
   * @param canceledMs - the monotonic time at which the waiter was canceled.
   */
  withdraw(request: Init<pb.TxnRequest>, canceledMs = this.#clock.monotonicMs()): Promise<void> {
    return new Promise((resolve) => {
      const timer = this.#timers.after(this.#replica.settings.electionTimeoutMs, resolve);
      this.#run(pb.encodeTxnRequest(request), canceledMs).then(
        () => {
          timer.cancel();
          resolve();
        },
        (error: unknown) => this.#replica.fail(error),
      );
    });
  }

  async #run(request: Uint8Array, canceledMs: number): Promise<void> {
    const replica = this.#replica;
    const promptMs = PROMPT_ELECTIONS * replica.settings.electionTimeoutMs;
    // A member that was frozen notices the cancellation late.
    const untilMs =
      replica.leadership.leaderSilenceMs < promptMs ? canceledMs + promptMs : -Infinity;
    const isBefore = (timeMs: number): boolean => this.#clock.monotonicMs() < timeMs;
    for (let retries = 0; replica.votersClaimLockKeys || isBefore(untilMs); retries++) {
      const confirmedUntilMs = this.#clock.monotonicMs() + promptMs;
      const isSafe = (): boolean =>
        replica.peersClaimLockKeys ||
        isBefore(untilMs) ||
        (replica.votersClaimLockKeys && isBefore(confirmedUntilMs));
      const error = replica.peersClaimLockKeys
        ? null
        : await new Promise<RequestError | null>((resolve) =>
            replica.reads.afterReadIndex(resolve),
          );
      if (error?.code === "Stopped") return;
      if (error === null && isSafe() && !(await this.#attempt(request, isSafe)).needsRetry) return;
      const delayMs = backoff(retries, MIN_RETRY_DELAY_MS, MAX_RETRY_DELAY_MS);
      await pause(delayMs, undefined, this.#timers);
    }
  }

  #attempt(request: Uint8Array, isSafe: () => boolean): Promise<{ needsRetry: boolean }> {
    const { proposals, store } = this.#replica;
    return new Promise((resolve) => {
      const waiter: Waiter = {
        get isWanted() {
          return isSafe();
        },
        settled: ({ error }) => resolve({ needsRetry: error?.code === "AuthOldRevision" }),
        failed: ({ code }) =>
          resolve({ needsRetry: code !== "Stopped" && code !== "RequestTooLarge" }),
      };
      proposals.propose(RequestField.TXN, request, waiter, undefined, store.auth.rootCaller);
    });
  }
}

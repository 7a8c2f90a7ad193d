/**
 * Proposes a call's request again if a change of users or roles overtook its entry. Every member has
 * then rejected that entry, so the request still takes effect at most once.
 */

import type { TimerHandle, Timers } from "@kvorum/base";
import type { CallContext } from "@kvorum/http2";
import type { Member, Waiter } from "@kvorum/member";
import { RequestError } from "@kvorum/proto";
import { type ApplyOutcome, EntryParser, RequestField } from "@kvorum/store";
import type { Callers } from "../auth/callers.ts";

export interface ReproposingMember {
  readonly replica: Pick<Member, "mayHaveGoBefore37" | "requestTimeoutMs"> & {
    readonly proposals: Pick<Member["proposals"], "propose">;
  };
  readonly callers: Pick<Callers, "renewed">;
  readonly timers: Timers;
  readonly nowMs: number;
}

type Call = Pick<CallContext, "metadata" | "peer">;

export class ReproposingWaiter implements Waiter {
  readonly #member: ReproposingMember;
  readonly #call: Call;
  readonly #proposedMs: number;
  /** Null once it has received the result. */
  #waiter: Waiter | null;
  /** Enforces the timeout of the first proposal on the later ones. */
  #timer: TimerHandle | null = null;

  constructor(member: ReproposingMember, call: Call, waiter: Waiter, proposedMs: number) {
    this.#member = member;
    this.#call = call;
    this.#waiter = waiter;
    this.#proposedMs = proposedMs;
  }

  get origin(): Waiter["origin"] {
    return this.#waiter?.origin;
  }

  get isWanted(): boolean {
    return this.#waiter !== null && this.#waiter.isWanted !== false;
  }

  settled(outcome: ApplyOutcome, data?: Uint8Array | null): void {
    try {
      if (outcome.error?.code === "AuthOldRevision" && data && this.#proposeAgain(data)) return;
    } catch (error) {
      if (!(error instanceof RequestError)) throw error;
      this.#finish()?.settled({ ...outcome, error });
      return;
    }
    this.#finish()?.settled(outcome);
  }

  failed(error: RequestError): void {
    this.#finish()?.failed(error);
  }

  /** @throws RequestError if the credentials are no longer valid. */
  #proposeAgain(data: Uint8Array): boolean {
    const { callers, replica, timers, nowMs } = this.#member;
    const remainingMs = this.#proposedMs + replica.requestTimeoutMs - nowMs;
    if (remainingMs <= 0 || !this.isWanted) return false;
    const entry = new EntryParser();
    entry.parse(data);
    // The checks of `proposeMixedTxn` are outdated too, and without them the members could diverge.
    if (entry.field === RequestField.TXN && replica.mayHaveGoBefore37) return false;
    const caller = callers.renewed(this.#call, entry.caller);
    if (caller === null) return false;
    this.#timer ??= timers.after(remainingMs, () => this.failed(new RequestError("Timeout")));
    replica.proposals.propose(entry.field, entry.body, this, nowMs, caller);
    return true;
  }

  #finish(): Waiter | null {
    const waiter = this.#waiter;
    this.#waiter = null;
    this.#timer?.cancel();
    return waiter;
  }
}

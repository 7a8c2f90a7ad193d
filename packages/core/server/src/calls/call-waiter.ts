/** Responds to a gRPC call with the outcome of its log entry. */

import type { UnaryCall } from "@kvorum/http2";
import type { LargeReads, Member, Waiter } from "@kvorum/member";
import { RequestError } from "@kvorum/proto";
import type { ApplyOutcome } from "@kvorum/store";
import type { RequestTiming } from "../metrics/request-timing.ts";
import { failWith } from "../redirects/fail-with.ts";
import type { Redirects } from "../redirects/redirects.ts";
import type { ResponseHeaders } from "./response-header.ts";

/** The parts of a member that are needed to build a response. */
export interface RespondingMember {
  readonly headers: ResponseHeaders;
  readonly redirects: Pick<Redirects, "redirect">;
  readonly replica: {
    readonly largeReads: Pick<LargeReads, "serve">;
    readonly maintenance: Pick<Member["maintenance"], "whenCompacted">;
  };
  readonly store: { readonly appliedTerm: number };
  readonly timing: RequestTiming;
  /** The current monotonic time. */
  readonly nowMs: number;
  /** Stops the member after an unexpected error. */
  fail(error: unknown): void;
}

export class CallWaiter implements Waiter {
  readonly #member: RespondingMember;
  readonly #call: UnaryCall;
  readonly #field: number;
  readonly #startedMs: number;

  constructor(member: RespondingMember, call: UnaryCall, field: number, startedMs: number) {
    this.#member = member;
    this.#call = call;
    this.#field = field;
    this.#startedMs = startedMs;
  }

  get origin(): UnaryCall {
    return this.#call;
  }

  get isWanted(): boolean {
    return this.#call.isOpen && this.#call.isAbandoned !== true;
  }

  settled(outcome: ApplyOutcome): void {
    const { error, compaction } = outcome;
    // As in etcd, a physical compaction request waits even if its revision was already compacted.
    // It then waits until the earlier compaction has committed its deletions to the backend.
    if (compaction?.isPhysical === true && error?.code !== "FutureRev") {
      this.#member.replica.maintenance.whenCompacted(compaction.revision, () =>
        this.#respond(outcome),
      );
    } else this.#respond(outcome);
  }

  #respond({ response, error }: ApplyOutcome): void {
    if (response === null) {
      this.failed(error ?? new RequestError("Stopped"));
      return;
    }
    const { headers, replica, store } = this.#member;
    const { appliedTerm } = store;
    if (response.deferred === undefined) {
      this.#call.respondJoined(headers.field(response.revision, appliedTerm), response.body);
    } else {
      replica.largeReads.serve(response.deferred, {
        call: this.#call,
        header: (revision) => headers.field(revision, appliedTerm),
        // The reads were authorized together with the write.
        checkAgain: () => {},
        ended: (failure) => this.#readsEnded(failure),
      });
    }
    this.#observe(true);
  }

  /** The write has taken effect, so the call must not fail with an error that means a rejection. */
  #readsEnded(failure: unknown): void {
    if (failure === null) return;
    if (!(failure instanceof RequestError)) this.#member.fail(failure);
    failWith(this.#call, new RequestError("Timeout"));
  }

  failed(error: RequestError): void {
    if (error.code === "Redirected") this.#member.redirects.redirect(this.#call);
    else failWith(this.#call, error);
    this.#observe(false);
  }

  #observe(isSuccess: boolean): void {
    const { timing, nowMs } = this.#member;
    timing.proposal(this.#field, isSuccess, nowMs - this.#startedMs);
  }
}

/**
 * Checks the watchers of a stream again after users or roles have changed, and decides how a client
 * is notified that it has lost one. docs/spec/api.md 8.5.
 */

import type { CallContext } from "@kvorum/http2";
import { resumesWithLogin } from "@kvorum/proto";
import type { Caller, Watcher } from "@kvorum/store";
import { tokenOf } from "../auth/callers.ts";
import { isPermitted, unlessRejected } from "../auth/rejections.ts";
import type { GrpcMember } from "../calls/grpc-member.ts";
import { WATCH_PERMISSION_GRACE_MS } from "../calls/limits.ts";
import { InnerCall } from "../calls/local-calls.ts";

/** Why a watcher has lost its access. */
export type AccessLoss = "PermissionDenied" | "InvalidAuthToken" | "UserEmpty";

interface Denial {
  readonly sinceMs: number;
  /** The auth revision of the last check. */
  readonly authRevision: number;
}

export class WatchPermissions {
  /**
   * The stream's caller when it was last authenticated, or null if auth was disabled. Later checks
   * do not use the token, so that a watch outlasts it.
   */
  caller: Caller | null = null;
  readonly #member: GrpcMember;
  readonly #call: CallContext;
  #denials: WeakMap<Watcher, Denial> | null = null;

  constructor(member: GrpcMember, call: CallContext) {
    this.#member = member;
    this.#call = call;
  }

  /**
   * Decides whether a watcher may receive events now. A missing user or permission only withholds
   * them at first, because configuration tools revoke a permission and then grant it again.
   */
  check(watcher: Watcher): "permitted" | "withheld" | AccessLoss {
    const { auth } = this.#member.store;
    if (!auth.isEnabled) {
      this.#denials = null;
      return "permitted";
    }
    const authRevision = auth.revision;
    const denial = this.#denials?.get(watcher);
    const { nowMs } = this.#member;
    const sinceMs = denial?.sinceMs ?? nowMs;
    if (denial?.authRevision !== authRevision) {
      this.caller ??= unlessRejected(() => this.#member.callers.of(this.#call));
      if (this.caller === null) return "InvalidAuthToken";
      const { username } = this.caller;
      if (username === "") return "UserEmpty";
      if (isPermitted(() => auth.checkRange({ username, authRevision }, watcher.keys))) {
        this.#denials?.delete(watcher);
        // Checked last, because a user that is being replaced gets its roles after its password. A
        // client that logged in between the two would be denied.
        const isOutdated = this.caller.authRevision < auth.passwordRevision(username);
        return isOutdated && tokenOf(this.#call) !== undefined ? "InvalidAuthToken" : "permitted";
      }
      // A deleted user's token never becomes valid again. Patroni logs in as its next user without
      // reopening its watch, so a delay would leave it with a stale leader.
      const isTokenRevoked = auth.user(username) === undefined && tokenOf(this.#call) !== undefined;
      if (isTokenRevoked && !reopensStream(this.#call)) return "InvalidAuthToken";
      (this.#denials ??= new WeakMap()).set(watcher, { sinceMs, authRevision });
    }
    return nowMs - sinceMs < WATCH_PERMISSION_GRACE_MS ? "withheld" : "PermissionDenied";
  }
}

/** Whether the client is Go's or Kvorum's, which log in again and resume their watches. */
function reopensStream(call: CallContext): boolean {
  return call.metadata("client-api-version") !== undefined;
}

/**
 * Chooses the report that the client notices, and that costs it the fewest permitted watches:
 *
 * - "reopen": fail the stream with Unavailable. The client authenticates again and resumes each
 *   watch, so that only the denied ones are rejected, with the reason.
 * - "cancel": cancel the affected watches with the reason.
 * - "fail": fail the stream with the error.
 *
 * @param isLast - whether the stream has no other watchers.
 */
export function lossReport(
  call: CallContext,
  loss: AccessLoss,
  isLast: boolean,
): "reopen" | "cancel" | "fail" {
  if (call instanceof InnerCall) return "fail";
  const agent = call.metadata("user-agent") ?? "";
  if (loss !== "PermissionDenied") {
    if (reopensStream(call)) return "reopen";
    // npm's etcd3 would resume with its old token, and report the rejection for only one watch.
    return agent.includes("grpc-node") ? "cancel" : "fail";
  }
  // python-etcd3 ignores a cancellation, and would wait forever.
  if (isLast || agent.includes("grpc-python")) return "fail";
  // Go's client discards the reason of a cancellation.
  return resumesWithLogin(call) ? "reopen" : "cancel";
}

/**
 * Sends the clients of an isolated member to other members, by failing their calls with an error
 * that they retry. This module collects the facts for `decide` and carries out its actions.
 */

import { type Clock, EMPTY_BYTES, type Random, type TimerHandle, type Timers } from "@kvorum/base";
import type { CallContext, Peer, StreamCall, UnaryCall } from "@kvorum/http2";
import type { IsolationState, IsolationView, RedirectFilter, RequestOrigin } from "@kvorum/member";
import { isGoClient, REDIRECT_METADATA, RETRY_METADATA, RequestError } from "@kvorum/proto";
import { failWith } from "./fail-with.ts";
import type { Action, CallKind } from "./redirect-policy.ts";
import { decide, delayMs, RETURNING_AGE, retryWindowMs } from "./redirect-policy.ts";
import { type Attempts, callId, ReturningCalls } from "./returning-calls.ts";

const MIN_STEP_MS = 100;
/** The steps in which a returning call is recognized, including its round trips. */
const PROBE_STEPS = RETURNING_AGE + 3;
/** How long a stream stays if it can only resume after a progress notification that it did not request. */
const COMPACTED_STAY_MS = 30_000;
/** Covers the 500 ms after which Go's client reopens a keep-alive stream, and its login. */
const SUSPENSION_MS = 1500;

/** An open call that has no effects, or whose client can resume it on another member. */
export interface MovableCall {
  readonly kind: CallKind;
  /** See `ClientFacts.ttlMs`. */
  readonly ttlMs?: number;
  /** False if the client would resume at a compacted revision unless `prepare` notifies it. */
  readonly isResumable?: () => boolean;
  /** Called just before the call fails. */
  readonly prepare?: () => void;
}

export interface RedirectsOptions {
  /** --redirect-when-isolated. */
  readonly isEnabled: boolean;
  readonly electionTimeoutMs: number;
  readonly replica: {
    readonly isolation: IsolationView;
    readonly proposals: { readonly isAccepting: boolean };
    redirect(isSelected: RedirectFilter): void;
  };
  readonly clock: Pick<Clock, "monotonicMs">;
  readonly timers: Timers;
  readonly random: Pick<Random, "below">;
  /** Counts a redirected call by its method, such as `Put`. */
  readonly count: (method: string) => void;
}

type Call = UnaryCall | StreamCall;

export class Redirects {
  readonly #options: RedirectsOptions;
  readonly #stepMs: number;
  readonly #movable = new Map<Call, MovableCall & { readonly sinceMs: number }>();
  /** The pending timers, each with the action to take if the state changes first. */
  readonly #timers = new Map<TimerHandle, (() => void) | null>();
  readonly #admitted = new WeakMap<RequestOrigin, Attempts>();
  /** The token of each connection's last stream. */
  readonly #streamTokens = new WeakMap<Peer, string>();
  #returning = new ReturningCalls();
  /** Stays `connected` if redirects are disabled, and `cut off` while the leader is lost. */
  #state: IsolationState = "connected";
  #sweepAt = 0;

  constructor(options: RedirectsOptions) {
    this.#options = options;
    this.#stepMs = Math.max(MIN_STEP_MS, options.electionTimeoutMs / 10);
    if (options.isEnabled) options.replica.isolation.onChange(() => this.#update());
  }

  get isCutOff(): boolean {
    return this.#state === "cut off";
  }

  get isLost(): boolean {
    return this.isCutOff && this.#options.replica.isolation.state === "lost";
  }

  /** Like `IsolationView.whenLost`, for waits that etcd never ends. The flag disables it. */
  whenLost(callback: () => void): () => void {
    return this.#options.isEnabled ? this.#options.replica.isolation.whenLost(callback) : () => {};
  }

  /** Whether a call that requires a leader should be redirected instead of failing with NoLeader. */
  replacesNoLeader(call: CallContext): boolean {
    return this.#options.isEnabled && !this.isLost && callerOf(call).followsRedirects;
  }

  /** Returns the action for a call, without carrying it out. */
  actionFor(call: RequestOrigin, kind: CallKind, { ageMs = 0, ttlMs = 0 } = {}): Action {
    const facts = { ...this.#returning.of(call), ...callerOf(call), ageMs, ttlMs };
    return decide(this.#member, kind, { ...facts, isAdmitted: this.#admitted.has(call) });
  }

  /**
   * Carries out the action for a new call. Call before the request has any effect, and drop the
   * request if this returns true, because it is being redirected.
   * @param request - identifies the attempts of one call. For a watch stream, its first key.
   */
  takes(call: Call, kind: CallKind, request: Uint8Array = EMPTY_BYTES): boolean {
    if (this.#state === "connected") return false;
    const nowMs = this.#options.clock.monotonicMs();
    const id = callId(call, request, nowMs);
    const ageMs = this.#returning.ageOf(id, nowMs);
    const { verb, afterMs } = this.actionFor(call, kind, { ageMs });
    if (verb === "serve") return false;
    const mayLeave = kind !== "watch" && callerOf(call).hasOptedIn && isFirstAttempt(call);
    const windowMs = retryWindowMs(this.#member, afterMs ?? this.#stepMs, mayLeave);
    const attempts = { sinceMs: nowMs - ageMs, untilMs: nowMs + windowMs };
    this.#returning.record(id, attempts);
    if (verb === "admit") this.#admitted.set(call, attempts);
    const connection = this.#returning.of(call);
    if (call.deadlineMs !== null && ageMs === 0) connection.callsCount++;
    if (verb === "redirect") this.redirect(call, afterMs);
    else if (afterMs !== undefined) this.#moveAfter(call, afterMs + this.#jitter(afterMs / 2));
    else {
      connection.hasReturned = true;
      connection.hasLoggedIn ||= kind === "login";
      if (call.deadlineMs !== null) connection.admittedCount++;
    }
    return verb === "redirect";
  }

  /** Go's client resumes a stream's watchers in any order, so each key identifies the stream. */
  watcherAdded(call: StreamCall, key: Uint8Array): void {
    const attempts = this.#admitted.get(call);
    if (attempts !== undefined)
      this.#returning.record(callId(call, key, this.#options.clock.monotonicMs()), attempts);
  }

  /**
   * Call for each new watch or keep-alive stream. Go's client logs in before it opens one, so with
   * two endpoints its logins would always go to the other member, and its streams to this one. This
   * member therefore leaves the rotation of a client that has logged in elsewhere.
   */
  streamOpened(call: StreamCall): void {
    const token = call.metadata("token");
    const { followsRedirects, hasOptedIn } = callerOf(call);
    if (token === undefined || !followsRedirects || hasOptedIn) return;
    const last = this.#streamTokens.get(call.peer) ?? token;
    this.#streamTokens.set(call.peer, token);
    if (this.#state === "connected" || token === last) return;
    if (!this.#returning.of(call).hasLoggedIn) call.suspendClient?.(SUSPENSION_MS);
  }

  /** Fails a call that has had no effect with Redirected, after a delay. */
  redirect(call: Call, afterMs = delayMs(this.#member)): void {
    const fail = (): void => this.redirectNow(call);
    this.#after(afterMs, fail, fail);
  }

  redirectNow(call: Call): void {
    if (call.isOpen) this.#options.count(call.path.slice(call.path.lastIndexOf("/") + 1));
    failWith(call, new RequestError("Redirected"));
  }

  /** Redirects an open call if this member becomes isolated. `untrack` releases it early. */
  track(call: Call, movable: MovableCall): void {
    if (!callerOf(call).followsRedirects) return;
    if (this.#movable.size >= this.#sweepAt) {
      for (const other of this.#movable.keys()) if (!other.isOpen) this.untrack(other);
      this.#sweepAt = 2 * this.#movable.size;
    }
    this.#movable.set(call, { ...movable, sinceMs: this.#options.clock.monotonicMs() });
    if (this.#state === "connected") return;
    const { verb, afterMs } = this.actionFor(call, movable.kind, movable);
    if (verb === "serve" && afterMs !== undefined) this.#moveAfter(call, afterMs);
  }

  untrack(call: Call): void {
    this.#movable.delete(call);
  }

  /** Sends the delayed redirects immediately, and leaves the tracked calls open. */
  release(): void {
    this.#state = "connected";
    this.#returning = new ReturningCalls();
    for (const [timer, action] of [...this.#timers]) {
      this.#timers.delete(timer);
      timer.cancel();
      action?.();
    }
  }

  get #member() {
    const isOverloaded = !this.#options.replica.proposals.isAccepting;
    return { state: this.#state, isOverloaded, stepMs: this.#stepMs };
  }

  /** Treats the open calls as first attempts when the state changes. */
  #update(): void {
    const { replica, clock } = this.#options;
    const state = replica.isolation.state === "lost" ? "cut off" : replica.isolation.state;
    if (state === this.#state) return;
    this.release();
    this.#state = state;
    if (state === "connected") return;
    // A pending read that returns has to wait from the start. So a member that is behind redirects
    // one call of each connection first, and the others unless that call keeps returning.
    const probed = new Set<object | undefined>();
    this.#redirectPending(({ peer }) => this.isCutOff || probed.size < probed.add(peer).size);
    const hasNotReturned: RedirectFilter = (call) => !this.#returning.of(call).hasReturned;
    this.#after(PROBE_STEPS * this.#stepMs, () => this.#redirectPending(hasNotReturned));
    for (const [call, movable] of this.#movable) {
      const { afterMs } = this.actionFor(call, movable.kind, movable);
      if (afterMs === undefined) continue;
      const leftMs = movable.sinceMs + afterMs - clock.monotonicMs();
      this.#moveAfter(call, Math.max(leftMs, this.#jitter(2 * this.#stepMs)));
    }
  }

  #redirectPending(isDue: RedirectFilter): void {
    const { replica } = this.#options;
    replica.redirect((call) => this.actionFor(call, "read").verb === "redirect" && isDue(call));
  }

  #moveAfter(call: Call, afterMs: number, mayStay = true): void {
    const movable = this.#movable.get(call);
    this.#after(afterMs, () => {
      // A call that was tracked again has made progress.
      if (movable === undefined || this.#movable.get(call) !== movable) return;
      const { requiresLeader } = callerOf(call);
      const stayMs = requiresLeader ? this.#options.electionTimeoutMs / 2 : COMPACTED_STAY_MS;
      if (mayStay && movable.isResumable?.() === false) return this.#moveAfter(call, stayMs, false);
      this.untrack(call);
      movable.prepare?.();
      this.redirectNow(call);
    });
  }

  #after(afterMs: number, action: () => void, onRelease: (() => void) | null = null): void {
    const timer = this.#options.timers.after(afterMs, () => {
      this.#timers.delete(timer);
      action();
    });
    this.#timers.set(timer, onRelease);
  }

  #jitter(maxMs: number): number {
    return this.#options.random.below(Math.ceil(maxMs));
  }
}

/** Only etcd's Go client and clients that opt in follow redirects. Others would report the error. */
export function callerOf(call: RequestOrigin) {
  const choice = call.metadata(REDIRECT_METADATA);
  const hasOptedIn = choice === "true";
  const followsRedirects = choice === undefined ? isGoClient(call) : hasOptedIn;
  return { hasOptedIn, followsRedirects, requiresLeader: call.metadata("hasleader") === "true" };
}

/** Any call without this mark may be a retry. */
function isFirstAttempt(call: RequestOrigin): boolean {
  return call.metadata(RETRY_METADATA) === "false";
}

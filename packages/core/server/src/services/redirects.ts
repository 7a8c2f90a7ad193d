/**
 * Sends the clients of an isolated member to other members, by failing their calls with an error
 * that they retry. docs/decisions/0017-isolated-members.md.
 *
 * A member cannot know whether a client has another endpoint, but it can see that a request keeps
 * returning. A member that is only behind then serves the request. A member that is cut off holds it
 * longer each time, because Go's client makes at most 100 attempts.
 */

import { type Clock, EMPTY_BYTES, type Random, type TimerHandle, type Timers } from "@kvorum/base";
import type { CallContext, Peer, StreamCall, UnaryCall } from "@kvorum/http2";
import type { IsolationView, RedirectFilter, RequestOrigin } from "@kvorum/member";
import { errorTable, isGoClient, REDIRECT_METADATA } from "@kvorum/proto";
import { RetryStreaks } from "./retry-streaks.ts";
import { ReturningClients } from "./returning-clients.ts";

/** The minimum hold. It grows with the election timeout, so that 100 attempts outlast an election. */
const MIN_HOLD_MS = 100;
/** A member that is behind holds calls for less time, because no election has to be outlasted. */
const BEHIND_HOLDS = 0.25;
/** A request that has been returning for this many holds probably has nowhere else to go. */
const STREAK_HOLDS = 5;
/** The time in which such a request is recognized, including its round trips. */
const PROBE_HOLDS = STREAK_HOLDS + 3;
/** A member that cannot serve such a call holds it for this share of the time since its first attempt. */
const HELD_AGE_SHARE = 0.1;
/** How many holds a cut-off member waits for the leader's response to a forwarded call. */
const FORWARDED_HOLDS = 3;
/** The longest hold of such a call, in normal holds. 100 attempts then last over three minutes. */
const MAX_HOLDS = 30;
/** The longest that such a watch stream is served before it is closed again, without jitter. */
const MAX_STREAM_STAY_MS = 8000;
/** How long a stream stays if it can only resume after a progress notification that it did not request. */
const UNRESUMABLE_STAY_MS = 30_000;

/** The minimum number of calls that are tracked between two sweeps for closed calls. */
const MIN_SWEPT = 64;
/** Covers the 500 ms after which Go's client reopens a keep-alive stream, and its login. */
const SUSPENSION_MS = 1500;

/** An open call that has no effects, or whose client can resume it on another member. */
export interface MovableCall {
  /** Whether the call needs only the leader, so that a member that is behind can serve it. */
  readonly isForwarded?: boolean;
  /** A cut-off member waits for the leader's response at least until this monotonic time. */
  readonly notBeforeMs?: number;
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
type Mode = "serving" | "behind" | "cut off";

export class Redirects {
  readonly #options: RedirectsOptions;
  readonly #isolation: IsolationView;
  readonly #holdMs: number;
  readonly #streaks = new RetryStreaks();
  readonly #movable = new Map<Call, MovableCall>();
  /** The pending timers, each with the action to take if the isolation is over first. */
  readonly #timers = new Map<TimerHandle, (() => void) | null>();
  /** The calls that this member serves although it is behind. */
  readonly #admitted = new WeakSet<RequestOrigin>();
  #clients = new ReturningClients();
  /** The token of each connection's last stream. */
  readonly #streamTokens = new WeakMap<Peer, string>();
  #mode: Mode = "serving";
  #sweepAt = MIN_SWEPT;

  constructor(options: RedirectsOptions) {
    this.#options = options;
    this.#isolation = options.replica.isolation;
    this.#holdMs = Math.max(MIN_HOLD_MS, options.electionTimeoutMs / 10);
    if (options.isEnabled) this.#isolation.onChange(() => this.#update());
  }

  /** Whether this member has been out of contact with a leader for longer than a normal election. */
  get isCutOff(): boolean {
    return this.#mode === "cut off";
  }

  get isBehind(): boolean {
    return this.#mode === "behind";
  }

  get isLost(): boolean {
    return this.isCutOff && this.#isolation.state === "lost";
  }

  /** Like `IsolationView.whenLost`, for waits that etcd never ends. The flag disables it. */
  whenLost(callback: () => void): () => void {
    return this.#options.isEnabled ? this.#isolation.whenLost(callback) : () => {};
  }

  /** Whether a call that requires a leader should be redirected instead of failing with NoLeader. */
  replacesNoLeader(call: CallContext): boolean {
    return this.#options.isEnabled && !this.isLost && followsRedirects(call);
  }

  /**
   * Takes over a new call if this member is isolated and the client will retry. Call before the
   * request has any effect, and drop the request if this returns true.
   * @param request - identifies the attempts of one call. Null if the client retries indefinitely.
   * @param canServe - false if this member would reject the request for overload.
   */
  takes(call: Call, request: Uint8Array | null = EMPTY_BYTES, canServe = true): boolean {
    if (!canServe) this.#admitted.delete(call);
    if (this.#mode === "serving" || !this.#isSelected(call)) return false;
    const client = this.#clients.of(call);
    const { hasNoOtherEndpoint } = client;
    const streakMs = request === null ? 0 : this.#streakMs(call, request, this.#holdOf);
    if (this.isBehind && canServe && (streakMs > 0 || hasNoOtherEndpoint)) {
      this.#admitted.add(call);
      client.returned(call);
      return false;
    }
    this.hold(call, this.#holdOf(streakMs));
    return true;
  }

  /** Like `takes`, for a request that needs a log entry. */
  takesWrite(call: Call, request?: Uint8Array): boolean {
    return (
      this.#mode !== "serving" &&
      this.takes(call, request, this.#options.replica.proposals.isAccepting)
    );
  }

  /**
   * Like `takes`, for a watch stream. A stream that keeps returning is served from the local store,
   * and closed at growing intervals.
   */
  takesWatch(call: StreamCall): boolean {
    if (this.#mode === "serving" || !followsRedirects(call)) return false;
    if (this.#clients.of(call).hasLoggedIn) return false;
    const stayOf = (streakMs: number) => Math.min(streakMs, MAX_STREAM_STAY_MS);
    const stayMs = stayOf(this.#streakMs(call, EMPTY_BYTES, stayOf));
    if (stayMs === 0) this.hold(call);
    else this.#after(stayMs, () => this.#moveAfter(call, this.#jitter(stayMs / 2)));
    return stayMs === 0;
  }

  /**
   * Call for each new watch or keep-alive stream. Go's client logs in before it opens one, so with
   * two endpoints its logins would always go to the other member, and its streams to this one. This
   * member therefore leaves the rotation of a client that has logged in elsewhere.
   */
  streamOpened(call: StreamCall): void {
    const token = call.metadata("token");
    if (token === undefined || !followsRedirects(call) || asksToMove(call)) return;
    const last = this.#streamTokens.get(call.peer) ?? token;
    this.#streamTokens.set(call.peer, token);
    if (this.#mode !== "serving" && token !== last && !this.#clients.of(call).hasLoggedIn)
      call.suspendClient?.(SUSPENSION_MS);
  }

  /** Fails a call that has had no effect with Redirected, after a delay. */
  hold(call: Call, holdMs = this.#holdOf(0)): void {
    const fail = (): void => this.fail(call);
    this.#after(holdMs, fail, fail);
  }

  /** Like `hold`, without the delay. */
  fail(call: Call): void {
    if (call.isOpen) this.#options.count(call.path.slice(call.path.lastIndexOf("/") + 1));
    call.fail(errorTable.Redirected.status, errorTable.Redirected.text);
  }

  /** Redirects an open call if this member becomes isolated. `untrack` releases it early. */
  track(call: Call, movable: MovableCall = {}): void {
    if (!followsRedirects(call)) return;
    if (this.#movable.size >= this.#sweepAt) {
      for (const other of this.#movable.keys()) if (!other.isOpen) this.untrack(other);
      this.#sweepAt = 2 * this.#movable.size + MIN_SWEPT;
    }
    this.#movable.set(call, movable);
    if (this.isCutOff && movable.isForwarded) this.#moveAfter(call, FORWARDED_HOLDS * this.#holdMs);
  }

  untrack(call: Call): void {
    this.#movable.delete(call);
  }

  /** Fails the held calls immediately, and leaves the tracked calls open. */
  release(): void {
    this.#mode = "serving";
    this.#clients = new ReturningClients();
    this.#streaks.clear();
    const pending = [...this.#timers];
    this.#timers.clear();
    for (const [timer, action] of pending) {
      timer.cancel();
      action?.();
    }
  }

  #update(): void {
    const { state } = this.#isolation;
    const mode = state === "connected" ? "serving" : state === "busy" ? "behind" : "cut off";
    if (mode === this.#mode) return;
    this.release();
    this.#mode = mode;
    if (mode === "serving") return;
    if (mode === "behind") this.#redirectPendingInSteps();
    else this.#options.replica.redirect(this.#isSelected);
    for (const [call, { isForwarded }] of this.#movable) {
      if (this.isCutOff || (!isForwarded && this.#isSelected(call)))
        this.#moveAfter(call, this.#jitter(2 * this.#holdMs));
    }
  }

  /**
   * A pending read that returns has to wait from the start. So only one call of each connection is
   * redirected first, and the others follow unless that call keeps returning.
   */
  #redirectPendingInSteps(): void {
    const { replica } = this.#options;
    const probed = new Set<object | undefined>();
    replica.redirect((call) => {
      if (!this.#isSelected(call) || probed.has(call.peer)) return false;
      probed.add(call.peer);
      return true;
    });
    this.#after(PROBE_HOLDS * this.#holdMs, () =>
      replica.redirect((call) => this.#isSelected(call) && !this.#clients.of(call).hasReturned),
    );
  }

  readonly #isSelected: RedirectFilter = (call) =>
    followsRedirects(call) && (this.isCutOff || !this.#admitted.has(call));

  readonly #holdOf = (streakMs: number): number => {
    if (this.isBehind && streakMs === 0) return BEHIND_HOLDS * this.#holdMs;
    return Math.min(Math.max(this.#holdMs, HELD_AGE_SHARE * streakMs), MAX_HOLDS * this.#holdMs);
  };

  /**
   * Records an attempt. Returns the time since the first attempt if the request keeps returning, and
   * otherwise 0.
   * @param keptMsOf - computes from that time how long this member keeps the attempt.
   */
  #streakMs(call: Call, request: Uint8Array, keptMsOf: (streakMs: number) => number): number {
    // The call must find another member before this one starts to respond with NoLeader.
    if (this.isCutOff && requiresLeader(call)) return 0;
    const streakOf = (ageMs: number) => (ageMs < STREAK_HOLDS * this.#holdMs ? 0 : ageMs);
    const nowMs = this.#options.clock.monotonicMs();
    const ageMs = this.#streaks.attempt(call, request, nowMs, (ageMs) =>
      Math.max(this.#holdOf(0), keptMsOf(streakOf(ageMs))),
    );
    if (ageMs === 0) this.#clients.of(call).redirected(call);
    return streakOf(ageMs);
  }

  #moveAfter(call: Call, delayMs: number): void {
    const movable = this.#movable.get(call);
    const leftMs = (movable?.notBeforeMs ?? 0) - this.#options.clock.monotonicMs();
    this.#after(Math.max(delayMs, leftMs), () => {
      // A call that was tracked again has made progress.
      if (this.#movable.get(call) !== movable) return;
      if (movable?.isResumable?.() !== false) return this.#move(call);
      const stayMs = requiresLeader(call)
        ? this.#options.electionTimeoutMs / 2
        : UNRESUMABLE_STAY_MS;
      this.#after(stayMs, () => this.#move(call));
    });
  }

  #move(call: Call): void {
    const movable = this.#movable.get(call);
    if (movable === undefined) return;
    this.untrack(call);
    movable.prepare?.();
    this.fail(call);
  }

  #after(delayMs: number, action: () => void, onRelease: (() => void) | null = null): void {
    const timer = this.#options.timers.after(delayMs, () => {
      this.#timers.delete(timer);
      action();
    });
    this.#timers.set(timer, onRelease);
  }

  #jitter(maxMs: number): number {
    return this.#options.random.below(Math.ceil(maxMs));
  }
}

/** Whether the caller is etcd's Go client or has opted in. Other clients would report the error. */
function followsRedirects(call: RequestOrigin): boolean {
  const choice = call.metadata(REDIRECT_METADATA);
  return choice === undefined ? isGoClient(call) : choice === "true";
}

export function asksToMove(call: RequestOrigin): boolean {
  return call.metadata(REDIRECT_METADATA) === "true";
}

export function requiresLeader(call: RequestOrigin): boolean {
  return call.metadata("hasleader") === "true";
}

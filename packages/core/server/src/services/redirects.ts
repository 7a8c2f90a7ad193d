/**
 * Sends the clients of an isolated member to other members, by failing their calls with an error
 * that they retry. docs/decisions/0017-isolated-members.md.
 *
 * Go's client makes at most 100 attempts, and the other members may be isolated too. Each call is
 * therefore held briefly before it fails, and longer if it keeps returning.
 */

import { type Clock, EMPTY_BYTES, type Random, type TimerHandle, type Timers } from "@kvorum/base";
import type { CallContext, StreamCall, UnaryCall } from "@kvorum/http2";
import type { IsolationView, RedirectFilter, RequestOrigin } from "@kvorum/member";
import { errorTable, REDIRECT_METADATA } from "@kvorum/proto";
import { RetryStreaks } from "./retry-streaks.ts";

/** The minimum hold. It grows with the election timeout, so that 100 attempts outlast an election. */
const MIN_HOLD_MS = 100;
/** A request that has been returning for this many holds probably has nowhere else to go. */
const STREAK_HOLDS = 10;
/** The longest hold of such a call, in normal holds. 100 attempts then last over three minutes. */
const MAX_HOLDS = 30;
/** The longest that such a watch stream is served before it is closed again, without jitter. */
const MAX_STREAM_STAY_MS = 8000;
/** How long a stream stays if it can only resume after a progress notification that it did not request. */
const UNRESUMABLE_STAY_MS = 30_000;

/** The minimum number of calls that are tracked between two sweeps for closed calls. */
const MIN_SWEPT = 64;

/** An open call that has no effects, or whose client can resume it on another member. */
export interface MovableCall {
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
  readonly #isolation: IsolationView;
  readonly #holdMs: number;
  readonly #streaks = new RetryStreaks();
  readonly #movable = new Map<Call, MovableCall>();
  /** The pending timers, each with the action to take if the isolation is over first. */
  readonly #timers = new Map<TimerHandle, (() => void) | null>();
  #isActive = false;
  #sweepAt = MIN_SWEPT;

  constructor(options: RedirectsOptions) {
    this.#options = options;
    this.#isolation = options.replica.isolation;
    this.#holdMs = Math.max(MIN_HOLD_MS, options.electionTimeoutMs / 10);
    if (options.isEnabled) this.#isolation.onChange(() => this.#update());
  }

  /** Whether this member has been out of contact with a leader for longer than a normal election. */
  get isCutOff(): boolean {
    return this.#isActive && this.#isolation.state !== "busy";
  }

  get isLost(): boolean {
    return this.#isActive && this.#isolation.state === "lost";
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
   */
  takes(call: Call, request: Uint8Array | null = EMPTY_BYTES): boolean {
    if (!this.#isActive || !followsRedirects(call)) return false;
    const longHoldOf = (ageMs: number) => Math.min(ageMs / STREAK_HOLDS, MAX_HOLDS * this.#holdMs);
    const holdMs = request === null ? this.#holdMs : this.#holdOf(call, request, longHoldOf);
    this.hold(call, holdMs);
    return true;
  }

  /**
   * Like `takes`, for a watch stream. A stream that keeps returning is served from the local store,
   * and closed at growing intervals.
   */
  takesWatch(call: StreamCall): boolean {
    if (!this.#isActive || !followsRedirects(call)) return false;
    const stayMs = this.#holdOf(call, EMPTY_BYTES, (ageMs) => Math.min(ageMs, MAX_STREAM_STAY_MS));
    if (stayMs === this.#holdMs) this.hold(call);
    else this.#moveAfter(call, stayMs + this.#jitter(stayMs / 2));
    return stayMs === this.#holdMs;
  }

  /** Fails a call that has had no effect with Redirected, after a delay. */
  hold(call: Call, holdMs = this.#holdMs): void {
    const fail = (): void => this.#fail(call);
    this.#after(holdMs, fail, fail);
  }

  /** Redirects an open call if this member becomes isolated. `untrack` releases it early. */
  track(call: Call, movable: MovableCall = {}): void {
    if (!followsRedirects(call)) return;
    if (this.#movable.size >= this.#sweepAt) {
      for (const other of this.#movable.keys()) if (!other.isOpen) this.untrack(other);
      this.#sweepAt = 2 * this.#movable.size + MIN_SWEPT;
    }
    this.#movable.set(call, movable);
  }

  untrack(call: Call): void {
    this.#movable.delete(call);
  }

  /** Fails the held calls immediately, and leaves the tracked calls open. */
  release(): void {
    this.#isActive = false;
    this.#streaks.clear();
    const pending = [...this.#timers];
    this.#timers.clear();
    for (const [timer, action] of pending) {
      timer.cancel();
      action?.();
    }
  }

  #update(): void {
    if (this.#isolation.state === "connected") this.release();
    else if (!this.#isActive) {
      this.#isActive = true;
      this.#options.replica.redirect(followsRedirects);
      for (const call of this.#movable.keys())
        this.#moveAfter(call, this.#jitter(2 * this.#holdMs));
    }
  }

  #holdOf(call: Call, request: Uint8Array, longHoldOf: (ageMs: number) => number): number {
    // The call must find another member before this one starts to respond with NoLeader.
    if (this.isCutOff && requiresLeader(call)) return this.#holdMs;
    return this.#streaks.attempt(call, request, this.#options.clock.monotonicMs(), (ageMs) =>
      ageMs < STREAK_HOLDS * this.#holdMs ? this.#holdMs : longHoldOf(ageMs),
    );
  }

  #moveAfter(call: Call, delayMs: number): void {
    this.#after(delayMs, () => {
      if (this.#movable.get(call)?.isResumable?.() !== false) return this.#move(call);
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
    this.#fail(call);
  }

  #fail(call: Call): void {
    if (call.isOpen) this.#options.count(call.path.slice(call.path.lastIndexOf("/") + 1));
    call.fail(errorTable.Redirected.status, errorTable.Redirected.text);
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
  if (choice !== undefined) return choice === "true";
  const isGo = call.metadata("user-agent")?.includes("grpc-go/") === true;
  return isGo && call.metadata("client-api-version") !== undefined;
}

function requiresLeader(call: RequestOrigin): boolean {
  return call.metadata("hasleader") === "true";
}

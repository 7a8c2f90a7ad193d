/**
 * A client's connection pool. At most one connection per endpoint accepts calls, and calls are
 * distributed round-robin across these connections.
 *
 * Each request for a channel opens all missing connections, with exponential backoff on failure, so
 * that a restarted member is soon used again. A connection that no longer accepts calls, for
 * example after a graceful GOAWAY, is replaced in the same way but stays open for its existing
 * streams. A caller waits until any endpoint is connected, or until the caller's deadline expires
 * or its signal is aborted.
 *
 * Connections are only attempted on demand, so an idle client with a dead server costs nothing. A
 * member that is unresponsive on an open connection is used only as a last resort, until it
 * responds or a timeout expires. The same applies to learners and isolated members.
 */

import {
  backoff,
  type Clock,
  messageOf,
  type Random,
  type TimerHandle,
  type Timers,
} from "@kvorum/base";
import { queueMicrotask } from "@kvorum/base/microtask";
import type { Channel, Connect } from "./channel.ts";
import {
  type ConnectionError,
  combineConnectionErrors,
  connectionError,
} from "./connection-error.ts";
import type { Endpoint } from "./endpoint.ts";
import {
  AVOIDED_MEMBER_MS,
  BACKOFF_JITTER,
  CONNECT_BACKOFF_CAP_MS,
  CONNECT_BACKOFF_FACTOR,
  CONNECT_BACKOFF_FIRST_MS,
  MIN_SILENCE_MS,
  RETIRED_CHANNEL_MS,
  SILENT_MEMBER_MS,
} from "./limits.ts";

/** The reason why pick() returned no channel. */
export type PickFailure = "deadline" | "canceled" | "closed";

export interface PickedChannel {
  readonly channel: Channel;
  readonly endpoint: Endpoint;
}

/**
 * A snapshot of a connection's state, used to check later whether the connection has received any
 * data since then.
 */
export interface Mark {
  readonly channel: Channel;
  readonly atMs: number;
  readonly receivedCount: number;
}

/** A change in the state of the connection to one endpoint. */
export interface ConnectionChange {
  /** The endpoint as it was configured, without credentials. */
  readonly endpoint: string;
  /**
   * The new state. `"disconnected"`: the connection closed or could not be opened. `"unresponsive"`: it is
   * open, but the member does not respond, so calls prefer other endpoints.
   */
  readonly state: "connected" | "disconnected" | "unresponsive";
  /** The reason for the change, or null if the state is `"connected"`. */
  readonly error: ConnectionError | null;
}

interface Slot {
  readonly endpoint: Endpoint;
  state: "idle" | "connecting" | "ready" | "pausing";
  /** The channel that accepts new calls. */
  channel: Channel | null;
  /** All open channels: `channel`, and any older channels that are still draining their streams. */
  readonly channels: Set<Channel>;
  failures: number;
  /** The latest state of the connection; null until the first attempt has finished. */
  health: ConnectionChange | null;
  timer: TimerHandle | null;
  /** Whether the endpoint has been removed from the pool. */
  isRetired: boolean;
}

function idleSlot(endpoint: Endpoint): Slot {
  return {
    endpoint,
    state: "idle",
    channel: null,
    channels: new Set(),
    failures: 0,
    health: null,
    timer: null,
    isRetired: false,
  };
}

function needsChannel(slot: Slot): boolean {
  return slot.state === "idle" || (slot.state === "ready" && !slot.channel!.isOpen);
}

function closeChannels(slot: Slot): void {
  for (const channel of slot.channels) channel.close();
}

interface Waiter {
  settle(result: PickedChannel | PickFailure): void;
}

const JITTER_STEPS = 1 << 16;

export class EndpointPool {
  #slots: Slot[];
  /** Slots whose endpoints were removed but whose connections are not closed yet. */
  readonly #retired = new Set<Slot>();
  readonly #connect: Connect;
  readonly #clock: Clock;
  readonly #timers: Timers;
  readonly #random: Random;
  readonly #onChange: ((change: ConnectionChange) => void) | undefined;
  readonly #waiters = new Set<Waiter>();
  /** Channels that timed out, mapped to the time until which they are treated as unresponsive. */
  readonly #silent = new Map<Channel, number>();
  /** Channels to learners and isolated members, mapped to the time until which they are avoided. */
  readonly #avoided = new Map<Channel, number>();
  #next = 0;
  #isClosed = false;
  /** False once an endpoint has connected, or `onNeverConnected` has been called. */
  #mayReportNeverConnected = true;
  /** Called at most once, when every endpoint has failed and none has ever connected. */
  onNeverConnected: ((error: ConnectionError) => void) | null = null;
  /** The latest connection failure, in gRPC's wording; "" before the first. */
  lastFailure = "";

  constructor(options: {
    endpoints: readonly Endpoint[];
    connect: Connect;
    clock: Clock;
    timers: Timers;
    random: Random;
    onChange?: ((change: ConnectionChange) => void) | undefined;
  }) {
    this.#onChange = options.onChange;
    this.#connect = options.connect;
    this.#clock = options.clock;
    this.#timers = options.timers;
    this.#random = options.random;
    this.#slots = options.endpoints.map(idleSlot);
    // Start at a random endpoint, so that short-lived clients do not all use the first one.
    if (this.#slots.length > 1) this.#next = this.#random.below(this.#slots.length);
  }

  /** The number of endpoints. */
  get size(): number {
    return this.#slots.length;
  }

  /**
   * Returns an error that explains why no endpoint is connected, or undefined if any endpoint is
   * connected.
   */
  connectionError(): ConnectionError | undefined {
    if (this.#slots.some(({ channel }) => channel?.isOpen)) return undefined;
    return combineConnectionErrors(
      this.#slots.map(
        ({ health, endpoint }) => health?.error ?? connectionError("still connecting to", endpoint),
      ),
    );
  }

  /**
   * Replaces the endpoints. Connections to endpoints that are still listed are kept. The other
   * connections close after a grace period.
   */
  replace(endpoints: readonly Endpoint[]): void {
    const before = this.#slots;
    this.#slots = endpoints.map(
      (endpoint) =>
        before.find((slot) => slot.endpoint.text === endpoint.text) ?? idleSlot(endpoint),
    );
    for (const slot of before) {
      if (this.#slots.includes(slot)) continue;
      slot.timer?.cancel();
      slot.isRetired = true;
      if (slot.channels.size === 0) continue;
      this.#retired.add(slot);
      slot.timer = this.#timers.after(RETIRED_CHANNEL_MS, () => {
        this.#retired.delete(slot);
        closeChannels(slot);
      });
    }
    if (this.#waiters.size > 0) this.#openMissing();
  }

  /**
   * Returns the next connected channel in round-robin order. Resolves with a PickFailure instead of
   * rejecting.
   */
  pick(options: {
    timeoutMs: number | null;
    signal: AbortSignal | null;
  }): Promise<PickedChannel | PickFailure> {
    if (this.#isClosed) return Promise.resolve("closed");
    const ready = this.#takeReady();
    if (ready !== null) {
      this.#openMissing();
      return Promise.resolve(ready);
    }
    const { timeoutMs, signal } = options;
    if (signal?.aborted) return Promise.resolve("canceled");
    return new Promise((resolve) => {
      let timer: TimerHandle | null = null;
      const onAbort = () => waiter.settle("canceled");
      const waiter: Waiter = {
        settle: (result) => {
          if (!this.#waiters.delete(waiter)) return;
          timer?.cancel();
          signal?.removeEventListener("abort", onAbort);
          resolve(result);
        },
      };
      this.#waiters.add(waiter);
      if (timeoutMs !== null) {
        timer = this.#timers.after(Math.max(0, timeoutMs), () => waiter.settle("deadline"));
      }
      signal?.addEventListener("abort", onAbort, { once: true });
      this.#openMissing();
    });
  }

  /**
   * Returns the next responsive channel other than `than`, or null. Also opens missing connections.
   */
  takeOther(than: Channel): PickedChannel | null {
    if (this.#isClosed) return null;
    this.#openMissing();
    return this.#take((channel) => channel !== than && this.#isPreferred(channel));
  }

  mark(channel: Channel): Mark {
    const { receivedCount } = channel;
    return { channel, atMs: this.#clock.monotonicMs(), receivedCount };
  }

  /**
   * Records that a call timed out. The member is marked unresponsive only if nothing has been
   * received since the mark was taken and enough time has passed. This keeps a slow member from
   * being marked unresponsive.
   */
  recordTimeout({ channel, atMs, receivedCount }: Mark): void {
    if (this.#isClosed || !channel.isOpen || channel.receivedCount !== receivedCount) return;
    const nowMs = this.#clock.monotonicMs();
    if (nowMs - atMs < MIN_SILENCE_MS) return;
    this.#silent.set(channel, nowMs + SILENT_MEMBER_MS);
    const slot = this.#slots.find((one) => one.channel === channel);
    if (slot !== undefined) {
      this.#setHealth(slot, "unresponsive", connectionError("no response from", slot.endpoint));
    }
    this.#openMissing();
  }

  /** Records that the member responded. Must be called for every response. */
  recordResponse(channel: Channel): void {
    if (!this.#silent.delete(channel)) return;
    const slot = this.#slots.find((one) => one.channel === channel);
    if (slot !== undefined) this.#setHealth(slot, "connected", null);
  }

  /** Records that the member rejected a call because it is a learner or is isolated. */
  avoid(channel: Channel): void {
    if (channel.isOpen) this.#avoided.set(channel, this.#clock.monotonicMs() + AVOIDED_MEMBER_MS);
  }

  /** Closes all connections; waiting callers get "closed". */
  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    for (const slot of [...this.#slots, ...this.#retired]) {
      slot.timer?.cancel();
      closeChannels(slot);
    }
    this.#retired.clear();
    for (const waiter of [...this.#waiters]) waiter.settle("closed");
  }

  #takeReady(): PickedChannel | null {
    return this.#silent.size + this.#avoided.size === 0
      ? this.#take(() => true)
      : (this.#take((channel) => this.#isPreferred(channel)) ?? this.#take(() => true));
  }

  #isPreferred(channel: Channel): boolean {
    const isAvoided = (this.#avoided.get(channel) ?? 0) > this.#clock.monotonicMs();
    return !isAvoided && this.isResponsive(channel);
  }

  /**
   * Whether the channel's member is considered responsive. If a call times out without any bytes
   * being received on the channel, this returns false for the next SILENT_MEMBER_MS.
   */
  isResponsive(channel: Channel): boolean {
    return (this.#silent.get(channel) ?? 0) <= this.#clock.monotonicMs();
  }

  #take(isWanted: (channel: Channel) => boolean): PickedChannel | null {
    const slots = this.#slots;
    for (let step = 0; step < slots.length; step++) {
      const slot = slots[(this.#next + step) % slots.length]!;
      if (slot.state === "ready" && slot.channel!.isOpen && isWanted(slot.channel!)) {
        this.#next = (this.#next + step + 1) % slots.length;
        return { channel: slot.channel!, endpoint: slot.endpoint };
      }
    }
    return null;
  }

  #openMissing(): void {
    // Connect in round-robin order, because a waiting caller gets the first connection that opens.
    const slots = this.#slots;
    for (let step = 0; step < slots.length; step++) {
      const slot = slots[(this.#next + step) % slots.length]!;
      if (needsChannel(slot)) this.#open(slot);
    }
  }

  #open(slot: Slot): void {
    slot.state = "connecting";
    slot.channel = null;
    this.#connect(slot.endpoint).then(
      (channel) => this.#opened(slot, channel),
      (error: unknown) => this.#failed(slot, error),
    );
  }

  #opened(slot: Slot, channel: Channel): void {
    if (this.#isClosed || slot.isRetired) {
      channel.close();
      return;
    }
    if (!channel.isOpen) {
      channel.close();
      this.#failed(slot, new Error("the new connection does not accept calls"));
      return;
    }
    slot.state = "ready";
    slot.channel = channel;
    slot.channels.add(channel);
    slot.failures = 0;
    this.#mayReportNeverConnected = false;
    this.#setHealth(slot, "connected", null);
    void channel.closed.then(() => this.#lost(slot, channel));
    for (const waiter of [...this.#waiters]) {
      const picked = this.#takeReady();
      if (picked === null) break;
      waiter.settle(picked);
    }
  }

  #lost(slot: Slot, channel: Channel): void {
    slot.channels.delete(channel);
    this.#silent.delete(channel);
    this.#avoided.delete(channel);
    if (slot.channel !== channel || this.#isClosed || slot.isRetired) return;
    slot.channel = null;
    slot.state = "idle";
    this.#setHealth(slot, "disconnected", connectionError("lost the connection to", slot.endpoint));
    if (this.#waiters.size > 0) this.#open(slot);
  }

  #setHealth(slot: Slot, state: ConnectionChange["state"], error: ConnectionError | null): void {
    const isChange = slot.health?.state !== state;
    const health = { endpoint: slot.endpoint.text, state, error };
    slot.health = health;
    const onChange = this.#onChange;
    // Deferred, so that a listener that throws or makes a call cannot disturb the pool.
    if (isChange && onChange !== undefined) queueMicrotask(() => onChange(health));
  }

  #failed(slot: Slot, error: unknown): void {
    this.lastFailure = messageOf(error);
    if (this.#isClosed || slot.isRetired) return;
    this.#setHealth(
      slot,
      "disconnected",
      connectionError("cannot connect to", slot.endpoint, error),
    );
    const pauseMs = backoff(
      slot.failures++,
      CONNECT_BACKOFF_FIRST_MS,
      CONNECT_BACKOFF_CAP_MS,
      CONNECT_BACKOFF_FACTOR,
    );
    const jitter = (this.#random.below(JITTER_STEPS) / JITTER_STEPS) * BACKOFF_JITTER;
    slot.state = "pausing";
    slot.timer = this.#timers.after(pauseMs * (1 + jitter), () => {
      slot.timer = null;
      slot.state = "idle";
      if (this.#waiters.size > 0) this.#open(slot);
    });
    if (this.onNeverConnected === null || !this.#mayReportNeverConnected) return;
    if (this.#slots.some(({ failures }) => failures === 0)) return;
    this.#mayReportNeverConnected = false;
    this.onNeverConnected(this.connectionError()!);
  }
}

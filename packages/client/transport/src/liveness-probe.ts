/**
 * Detects a frozen member, whose connection stays open but carries no data.
 *
 * HTTP/2 pings are too slow for this, because servers close connections that ping more often than
 * --grpc-keepalive-min-time. The probe is a gRPC health check instead; any response, even an error,
 * shows that the member is running. A failed probe only moves resumable streams and new calls to
 * another member. The connection stays open, so a false alarm cannot fail a write in flight.
 */

import { EMPTY_BYTES, type Timers } from "@kvorum/base";
import { pause } from "@kvorum/base/system";
import { CallFailure, type Channel } from "./channel.ts";
import type { EndpointPool } from "./endpoint-pool.ts";
import { PROBE_IDLE_TICKS, PROBE_TICK_MS, PROBE_TIMEOUT_MS } from "./limits.ts";
import { sendRequest } from "./send-request.ts";

const PROBE_PATH = "/grpc.health.v1.Health/Check";

export class LivenessProbe {
  readonly #pool: EndpointPool;
  readonly #timers: Timers;
  readonly #closing: AbortSignal;
  /** The monitored channels, each with the callbacks that abandon its streams. */
  readonly #monitored = new Map<Channel, Set<() => void>>();

  constructor(pool: EndpointPool, timers: Timers, closing: AbortSignal) {
    this.#pool = pool;
    this.#timers = timers;
    this.#closing = closing;
  }

  /**
   * Calls `abandon` if the channel's member stops responding while another member is connected.
   * Returns a function that unregisters the callback.
   */
  guard(channel: Channel, abandon: () => void): () => void {
    const streams = this.#monitor(channel);
    streams.add(abandon);
    return () => void streams.delete(abandon);
  }

  /** Called after a timeout. Keeps new calls off the channel until its member responds again. */
  recheck(channel: Channel): void {
    if (!this.#pool.isResponsive(channel)) this.#monitor(channel);
  }

  #monitor(channel: Channel): Set<() => void> {
    let streams = this.#monitored.get(channel);
    if (streams === undefined) {
      streams = new Set();
      this.#monitored.set(channel, streams);
      void this.#run(channel, streams);
    }
    return streams;
  }

  async #run(channel: Channel, streams: ReadonlySet<() => void>): Promise<void> {
    const pool = this.#pool;
    let { receivedCount } = channel;
    let idleTicks = 0;
    for (;;) {
      await pause(PROBE_TICK_MS, this.#closing, this.#timers);
      const isNeeded = streams.size > 0 || !pool.isResponsive(channel);
      if (!isNeeded || !channel.isOpen || this.#closing.aborted) break;
      if (channel.receivedCount === receivedCount) {
        if (++idleTicks < PROBE_IDLE_TICKS || pool.size === 1) continue;
        await this.#probe(channel);
      }
      if (channel.receivedCount !== receivedCount) {
        receivedCount = channel.receivedCount;
        idleTicks = 0;
        pool.recordResponse(channel);
      } else if (!pool.isResponsive(channel) && pool.takeOther(channel) !== null) {
        for (const abandon of streams) abandon();
      }
    }
    this.#monitored.delete(channel);
  }

  /** Sends one health check. sendRequest() records the outcome in the pool. */
  async #probe(channel: Channel): Promise<void> {
    const options = { metadata: [], timeoutMs: PROBE_TIMEOUT_MS, signal: null };
    try {
      await sendRequest(this.#pool, channel, () => channel.unary(PROBE_PATH, EMPTY_BYTES, options));
    } catch (error) {
      if (!(error instanceof CallFailure)) throw error;
    }
  }
}

/**
 * Probes a peer every four seconds for liveness, round-trip time and clock drift. Backups record
 * the drift. A Kvorum member also reports a slow WAL sync. See
 * docs/spec/peer-protocol.md 8.7.
 */

import { messageOf, type TimerHandle } from "@kvorum/base";
import { idText } from "./identity.ts";
import { PeerClient, type PeerResponse } from "./peer-client.ts";
import type { TransportContext } from "./transport-context.ts";
import type { UrlRotation } from "./url-rotation.ts";

/** Go probes through two HTTP clients with these names. One probe is reported under both. */
const PROBE_NAMES = ["ROUND_TRIPPER_RAFT_MESSAGE", "ROUND_TRIPPER_SNAPSHOT"];

/** The weight of the latest probe in the smoothed round-trip time. */
const SMOOTHING = 0.125;
const HEALTHY_REPORT_MS = 30_000;
const UNHEALTHY_REPORT_MS = 5_000;
/** Clock drift above this is logged. */
const MAX_DRIFT_MS = 1_000;
/** The interval between probes while the peer reports a slow sync. */
const SLOW_SYNC_PROBE_MS = 250;

export class Prober {
  /** See `PeerTransport.syncAgeMsOf`. */
  syncAgeMs = 0;
  readonly #context: TransportContext;
  readonly #peerId: bigint;
  readonly #client: PeerClient;
  #isProbing = false;
  #probeTimer: TimerHandle;
  #reportTimer: TimerHandle;
  #smoothedMs: number | null = null;
  #driftMs = 0;
  /**
   * The error from the last completed probe. Null if that probe succeeded or if no probe has
   * completed.
   */
  #failure: string | null = null;
  #isStopped = false;

  constructor(context: TransportContext, options: { peerId: bigint; urls: UrlRotation }) {
    this.#context = context;
    this.#peerId = options.peerId;
    this.#client = new PeerClient(context, options.urls);
    this.#probeTimer = this.#armProbe();
    this.#reportTimer = this.#armReport(UNHEALTHY_REPORT_MS);
  }

  /** See `PeerTransport.clockOffsetMsOf`. */
  get clockOffsetMs(): number {
    return 0 - this.#driftMs;
  }

  stop(): void {
    this.#isStopped = true;
    this.#probeTimer.cancel();
    this.#reportTimer.cancel();
    this.#client.close();
  }

  #armProbe(delayMs = this.#context.limits.probeIntervalMs): TimerHandle {
    return this.#context.timers.after(delayMs, () => {
      if (this.#isStopped || this.#context.isStopped) return;
      this.#probeTimer = this.#armProbe();
      if (!this.#isProbing) void this.#probe();
    });
  }

  #armReport(delayMs: number): TimerHandle {
    return this.#context.timers.after(delayMs, () => {
      if (this.#isStopped || this.#context.isStopped) return;
      for (const name of PROBE_NAMES) this.#report(name);
      const isHealthy = this.#failure === null && this.#smoothedMs !== null;
      this.#reportTimer = this.#armReport(isHealthy ? HEALTHY_REPORT_MS : UNHEALTHY_REPORT_MS);
    });
  }

  async #probe(): Promise<void> {
    const { clock, limits } = this.#context;
    const startedMs = clock.monotonicMs();
    this.#isProbing = true;
    try {
      const request = { path: "/raft/probing", isIdempotent: true };
      const response = await this.#client.sendWithin(limits.stalledMs, request);
      this.#onResponse(response, clock.monotonicMs() - startedMs);
    } catch (error) {
      this.#failure = messageOf(error);
    }
    this.#isProbing = false;
    if (this.#failure !== null) this.syncAgeMs = 0;
    if (this.syncAgeMs === 0 || this.#isStopped) return;
    this.#probeTimer.cancel();
    this.#probeTimer = this.#armProbe(SLOW_SYNC_PROBE_MS);
  }

  #onResponse(response: PeerResponse, roundTripMs: number): void {
    const remote = response.status === 200 ? parseResponse(response.text) : null;
    if (remote === null) {
      this.#failure = `status ${response.status} ${response.text.trim().slice(0, 200)}`;
      return;
    }
    this.#failure = null;
    this.syncAgeMs = remote.syncAgeMs;
    this.#smoothedMs =
      this.#smoothedMs === null
        ? roundTripMs
        : this.#smoothedMs * (1 - SMOOTHING) + roundTripMs * SMOOTHING;
    // The peer read its clock at some time during the round trip, so only the excess is drift.
    const ageMs = this.#context.clock.wallMs() - remote.timeMs;
    this.#driftMs = ageMs < 0 ? ageMs : Math.max(0, ageMs - roundTripMs);
  }

  #report(name: string): void {
    const { logger, observer } = this.#context;
    const fields = {
      "round-tripper-name": name,
      "remote-peer-id": idText(this.#peerId),
      rtt: milliseconds(this.#smoothedMs ?? 0),
    };
    if (this.#failure !== null) {
      logger.warn("prober detected unhealthy status", { ...fields, error: this.#failure });
    } else if (Math.abs(this.#driftMs) > MAX_DRIFT_MS) {
      logger.warn("prober found high clock drift", {
        ...fields,
        "clock-drift": milliseconds(this.#driftMs),
      });
    }
    if (this.#smoothedMs !== null) observer.roundTrip(this.#peerId, this.#smoothedMs / 1_000);
  }
}

function milliseconds(value: number): string {
  return `${value.toFixed(3)}ms`;
}

/** Returns null if the response does not report OK. */
function parseResponse(text: string): { timeMs: number; syncAgeMs: number } | null {
  let response: unknown;
  try {
    response = JSON.parse(text);
  } catch {
    return null;
  }
  if (typeof response !== "object" || response === null) return null;
  const { OK, Now, SyncAgeMs } = response as Readonly<Record<string, unknown>>;
  if (OK !== true || typeof Now !== "string") return null;
  // Truncate Go's nanoseconds, since Node parses at most milliseconds.
  const timeMs = Date.parse(Now.replace(/(\.[0-9]{3})[0-9]+/, "$1"));
  if (Number.isNaN(timeMs)) return null;
  return { timeMs, syncAgeMs: typeof SyncAgeMs === "number" ? SyncAgeMs : 0 };
}

/**
 * Samples requests and records the start and end of their spans. A finished span is passed to the
 * sink and never modified again.
 *
 * A call that carries a trace context is sampled if its parent span is. Other calls are sampled at
 * the rate `samplesPerMillion`.
 */

import type { Clock } from "@kvorum/base";
import { parseTraceParent } from "./trace-parent.ts";

export type AttributeValue = string | number;

/** A span as it is exported to the collector. */
export interface FinishedSpan {
  /**
   * The trace ID has 32 hex digits and span IDs have 16. `parentId` is empty if there is no parent.
   */
  readonly traceId: string;
  readonly spanId: string;
  readonly parentId: string;
  readonly name: string;
  readonly kind: "server" | "internal";
  /** Milliseconds since the Unix epoch, including fractions. */
  readonly startMs: number;
  readonly endMs: number;
  readonly attributes: readonly (readonly [name: string, value: AttributeValue])[];
  /** The error message, or null on success. */
  readonly error: string | null;
}

export interface TracerOptions {
  readonly clock: Clock;
  readonly samplesPerMillion: number;
  /** Returns `bytes` random bytes in hex. */
  readonly randomHex: (bytes: number) => string;
  /** Returns a random number from 0 up to 1. */
  readonly random: () => number;
  readonly finished: (span: FinishedSpan) => void;
}

const MILLION = 1_000_000;

export class Tracer {
  readonly #options: TracerOptions;

  constructor(options: TracerOptions) {
    this.#options = options;
  }

  /** Starts the span for an incoming call. Returns null if the call is not sampled. */
  begin(name: string, traceParent: string | undefined): ServerSpan | null {
    const { random, randomHex, samplesPerMillion } = this.#options;
    const parent = parseTraceParent(traceParent);
    const isSampled = parent === null ? random() * MILLION < samplesPerMillion : parent.isSampled;
    if (!isSampled) return null;
    return new ServerSpan(this.#options, {
      name,
      traceId: parent?.traceId ?? randomHex(16),
      parentId: parent?.spanId ?? "",
    });
  }
}

export class ServerSpan {
  readonly #options: TracerOptions;
  readonly #name: string;
  readonly #traceId: string;
  readonly #parentId: string;
  readonly #spanId: string;
  readonly #startedMs: number;
  /** The offset from monotonic to wall-clock time, shared by all child spans. */
  readonly #offsetMs: number;
  #isEnded = false;

  constructor(
    options: TracerOptions,
    place: { readonly name: string; readonly traceId: string; readonly parentId: string },
  ) {
    const { clock, randomHex } = options;
    this.#options = options;
    this.#name = place.name;
    this.#traceId = place.traceId;
    this.#parentId = place.parentId;
    this.#spanId = randomHex(8);
    this.#startedMs = clock.monotonicMs();
    this.#offsetMs = clock.wallMs() - this.#startedMs;
  }

  get nowMs(): number {
    return this.#options.clock.monotonicMs();
  }

  /** Records a finished child span. Times are monotonic. */
  addChild(name: string, startedMs: number, endedMs: number, error: string | null = null): void {
    this.#options.finished({
      traceId: this.#traceId,
      spanId: this.#options.randomHex(8),
      parentId: this.#spanId,
      kind: "internal",
      startMs: startedMs + this.#offsetMs,
      // A span never ends before it starts, regardless of where the times were measured.
      endMs: Math.max(startedMs, endedMs) + this.#offsetMs,
      attributes: [],
      name,
      error,
    });
  }

  /** Ends the span. Later calls have no effect. */
  end(attributes: FinishedSpan["attributes"], error: string | null): void {
    if (this.#isEnded) return;
    this.#isEnded = true;
    this.#options.finished({
      traceId: this.#traceId,
      spanId: this.#spanId,
      parentId: this.#parentId,
      name: this.#name,
      kind: "server",
      startMs: this.#startedMs + this.#offsetMs,
      endMs: this.nowMs + this.#offsetMs,
      attributes,
      error,
    });
  }
}

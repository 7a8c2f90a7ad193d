/**
 * Spans of requests: which are sampled, when they began and ended. A finished span goes to the sink
 * and is not changed any more.
 *
 * A call that comes with a trace is sampled where its caller's span is; of all others
 * `samplesPerMillion` are.
 */

import type { Clock } from "@kvorum/base";
import { parseTraceParent } from "./trace-parent.ts";

export type AttributeValue = string | number;

/** As the collector gets it. */
export interface FinishedSpan {
  /** 32 and 16 digits of hex; no parent: empty. */
  readonly traceId: string;
  readonly spanId: string;
  readonly parentId: string;
  readonly name: string;
  readonly kind: "server" | "internal";
  /** Milliseconds since 1970, with fractions. */
  readonly startMs: number;
  readonly endMs: number;
  readonly attributes: readonly (readonly [name: string, value: AttributeValue])[];
  /** Null: it succeeded. */
  readonly error: string | null;
}

export interface TracerOptions {
  readonly clock: Clock;
  readonly samplesPerMillion: number;
  /** That many random bytes in hex. */
  readonly randomHex: (bytes: number) => string;
  /** From 0 up to 1. */
  readonly random: () => number;
  readonly finished: (span: FinishedSpan) => void;
}

const MILLION = 1_000_000;

export class Tracer {
  readonly #options: TracerOptions;

  constructor(options: TracerOptions) {
    this.#options = options;
  }

  /** The span of a call from outside; null where it is not sampled. */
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
  /** From monotonic to wall time: the same for all spans below this one. */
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

  /** A part of it that is over. Times are monotonic. */
  addChild(name: string, startedMs: number, endedMs: number, error: string | null = null): void {
    this.#options.finished({
      traceId: this.#traceId,
      spanId: this.#options.randomHex(8),
      parentId: this.#spanId,
      kind: "internal",
      startMs: startedMs + this.#offsetMs,
      // Nothing ends before it begins, wherever the times were taken.
      endMs: Math.max(startedMs, endedMs) + this.#offsetMs,
      attributes: [],
      name,
      error,
    });
  }

  /** Ends it; only the first call counts. */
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

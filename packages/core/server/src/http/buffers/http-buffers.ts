/**
 * Derives all limits on HTTP buffers from the memory limit. The APIs share one budget for requests
 * and one for responses, which slow clients down. Each API also has ceilings, which reject, because
 * even a waiting message takes some memory. Without a memory limit, only the ceilings apply.
 */

import type { Clock, Timers } from "@kvorum/base";
import type { Counter, Labelled, Logger } from "@kvorum/telemetry";
import {
  CEILING_SHARE,
  MEMORY_PER_PAGE_BYTES,
  REQUEST_BUDGET_SHARE,
  RESPONSE_BUDGET_SHARE,
  WAITING_UPLOADS_SHARE,
} from "../limits.ts";
import { BufferBudget, type EvictionReason } from "./buffer-budget.ts";
import { BufferedMessages } from "./buffered-messages.ts";

const BUFFER_KINDS = ["request", "response"] as const;
const EVICTION_REASONS = ["stalled", "ceiling"] as const;
const WARNING_INTERVAL_MS = 10_000;

type BufferKind = (typeof BUFFER_KINDS)[number];
type EvictionListener = (kind: BufferKind, reason: EvictionReason, address: string) => void;

export interface HttpBuffersOptions {
  readonly timers: Timers;
  /** The memory limit of the process. By default, there is none. */
  readonly limitBytes?: number;
  /** The largest body that any API accepts. */
  readonly largestBodyBytes?: number;
  readonly maxWriteWaitMs?: number;
  readonly onEvicted?: EvictionListener;
}

export class HttpBuffers {
  readonly requests: BufferBudget;
  readonly responses: BufferBudget;
  /** The ceiling for uploads that wait for `requests`. */
  readonly waitingUploads: BufferedMessages;
  /** The number of pages that one API has the memory to build concurrently. */
  readonly maxPages: number;
  /** The memory in which the gateway may join responses into single chunks. */
  readonly maxJoinedBytes: number;
  /**
   * How long a request that may write can wait for memory or a slot. By then its client may have
   * sent a newer write, and a proxy may hide that it has disconnected. By default, there is no limit.
   */
  readonly maxWriteWaitMs: number;
  readonly #maxCeilingBytes: number;
  readonly #onEvicted: EvictionListener | undefined;

  constructor({
    timers,
    limitBytes = Infinity,
    largestBodyBytes = 0,
    maxWriteWaitMs = Infinity,
    onEvicted,
  }: HttpBuffersOptions) {
    const ceilingBytes = Math.max(CEILING_SHARE * limitBytes, 2 * largestBodyBytes);
    const budget = (kind: BufferKind, share: number) =>
      new BufferBudget({
        maxBytes: share * limitBytes,
        ceilingBytes,
        timers,
        onEvicted: (reason, address) => onEvicted?.(kind, reason, address),
      });
    this.requests = budget("request", REQUEST_BUDGET_SHARE);
    this.responses = budget("response", RESPONSE_BUDGET_SHARE);
    this.maxPages = Math.ceil(limitBytes / MEMORY_PER_PAGE_BYTES);
    this.#maxCeilingBytes = ceilingBytes;
    this.maxJoinedBytes = RESPONSE_BUDGET_SHARE * limitBytes;
    this.maxWriteWaitMs = maxWriteWaitMs;
    this.#onEvicted = onEvicted;
    this.waitingUploads = this.createCeiling("request", WAITING_UPLOADS_SHARE * limitBytes);
  }

  /** Creates a ceiling of `defaultBytes`, or a lower one if the memory limit requires it. */
  createCeiling(kind: BufferKind, defaultBytes: number): BufferedMessages {
    return new BufferedMessages(Math.min(defaultBytes, this.#maxCeilingBytes), (address) =>
      this.#onEvicted?.(kind, "ceiling", address),
    );
  }
}

/** Returns a listener that counts every eviction, and logs a sample. */
export function evictionReporter(
  counters: Labelled<Counter>,
  logger: Pick<Logger, "warn">,
  clock: Pick<Clock, "monotonicMs">,
): EvictionListener {
  // Start at zero, so that an alert on the increase sees the first eviction.
  for (const kind of BUFFER_KINDS)
    for (const reason of EVICTION_REASONS) counters.child(kind, reason);
  let nextWarningMs = -Infinity;
  let total = 0;
  return (kind, reason, address) => {
    counters.child(kind, reason).increment();
    total++;
    if (clock.monotonicMs() < nextWarningMs) return;
    nextWarningMs = clock.monotonicMs() + WARNING_INTERVAL_MS;
    logger.warn("evicted an HTTP client to free its buffers", {
      kind,
      reason,
      "remote-addr": address,
      "total-evictions": total,
    });
  };
}

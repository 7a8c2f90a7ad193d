/**
 * Logs requests that take longer than --warning-unary-request-duration. At debug level, logs all
 * requests. Each line has the method, remote address, duration and request content. The message,
 * field names and counts match etcd's. A count of -1 means that the value was not measured.
 */

import { type Clock, formatDuration } from "@kvorum/base";
import type { SlowCall } from "@kvorum/http2";
import { DecodeError, etcdserverpb, Reader } from "@kvorum/proto";
import type { Logger } from "@kvorum/telemetry";
import { requestText } from "./request-text.ts";

const described = new Map([
  ["/etcdserverpb.KV/Range", etcdserverpb.messageTypes["RangeRequest"]],
  ["/etcdserverpb.KV/Put", etcdserverpb.messageTypes["PutRequest"]],
  ["/etcdserverpb.KV/DeleteRange", etcdserverpb.messageTypes["DeleteRangeRequest"]],
  ["/etcdserverpb.KV/Txn", etcdserverpb.messageTypes["TxnRequest"]],
]);

export class CallLog {
  readonly #log: Logger;
  readonly #clock: Clock;
  readonly #slowMs: number;
  readonly #isMuted: () => boolean;

  /** @param isMuted - true while calls are slow for a known reason, such as a partition. */
  constructor(log: Logger, clock: Clock, slowMs: number, isMuted = (): boolean => false) {
    this.#isMuted = isMuted;
    this.#log = log;
    this.#clock = clock;
    this.#slowMs = slowMs;
  }

  /** The duration above which calls must be reported. The log level can change at runtime. */
  get overMs(): number {
    return this.#log.isEnabled("debug") ? -1 : this.#slowMs;
  }

  ended(call: SlowCall): void {
    if (this.#isMuted() && !this.#log.isEnabled("debug")) return;
    const level = call.durationMs > this.#slowMs ? "warn" : "debug";
    logSlowCall(call, this.#log, this.#clock, level);
  }
}

export function logSlowCall(
  call: SlowCall,
  log: Logger,
  clock: Clock,
  level: "warn" | "debug" = "warn",
): void {
  const { path, address, durationMs, request } = call;
  const descriptor = described.get(path);
  const counted = descriptor !== undefined;
  // Under overload every call is slow, and the sampler discards most of the lines.
  log.lazily(level, "request stats", () => ({
    "start time": new Date(clock.wallMs() - durationMs).toISOString(),
    "time spent": formatDuration(BigInt(Math.round(durationMs * 1e6))),
    remote: address,
    "response type": path,
    "request count": counted ? changesCount(call) : -1,
    "request size": counted ? call.requestBytes : -1,
    "response count": counted ? keysCount(call) : -1,
    "response size": counted ? call.responseBytes : -1,
    "request content": counted && request !== null ? requestText(descriptor, request) : "",
  }));
}

/**
 * Returns the number of operations that were run if the call is a transaction, 1 if it is a put,
 * and 0 otherwise.
 */
function changesCount({ path, request, response }: SlowCall): number {
  if (path !== "/etcdserverpb.KV/Txn") return path === "/etcdserverpb.KV/Put" ? 1 : 0;
  const hasSucceeded = response !== null && firstField(response, 2) === 1;
  return request === null ? 0 : fieldsCount(request, hasSucceeded ? 2 : 3);
}

/** Returns the number of keys that a range returned or a delete removed. */
function keysCount({ path, response }: SlowCall): number {
  if (response === null) return 0;
  if (path === "/etcdserverpb.KV/Range") return fieldsCount(response, 2);
  return path === "/etcdserverpb.KV/DeleteRange" ? firstField(response, 2) : 0;
}

/** Counts the occurrences of a field in a possibly truncated message. */
function fieldsCount(bytes: Uint8Array, number: number): number {
  let count = 0;
  walk(bytes, (found) => {
    if (found === number) count++;
    return true;
  });
  return count;
}

/** Returns the value of an integer field, or 0 if it is absent. */
function firstField(bytes: Uint8Array, number: number): number {
  let value = 0;
  walk(bytes, (found, reader) => {
    if (found === number) value = reader.int64();
    return found !== number;
  });
  return value;
}

/**
 * Calls `visit` for each field, with the reader positioned at the field's value. Stops if `visit`
 * returns false.
 */
function walk(bytes: Uint8Array, visit: (number: number, reader: Reader) => boolean): void {
  const reader = new Reader(bytes);
  try {
    while (reader.position < bytes.length) {
      const tag = reader.tag();
      if (!visit(tag >>> 3, reader)) return;
      reader.skip(tag);
    }
  } catch (error) {
    // A decoding error is expected here, because only the start of a long request is kept.
    if (!(error instanceof DecodeError)) throw error;
  }
}

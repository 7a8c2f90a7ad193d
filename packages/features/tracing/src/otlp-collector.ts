/**
 * Client for an OpenTelemetry collector, using OTLP over gRPC. Like etcd's exporter, it does not
 * use TLS.
 */

import type { LookupFunction } from "node:net";
import type { Clock, Timers } from "@kvorum/base";
import { GrpcChannel, GrpcError, GrpcStatus, type Metadata } from "@kvorum/http2";
import { EXPORT_TIMEOUT_MS } from "./limits.ts";
import { decodeExportResponse, EXPORT_PATH, encodeExportRequest } from "./otlp.ts";
import type { Collector, Delivery } from "./span-exporter.ts";
import type { FinishedSpan } from "./tracer.ts";

/** Statuses that OTLP defines as retryable. */
const WORTH_REPEATING: ReadonlySet<number> = new Set([
  GrpcStatus.Canceled,
  GrpcStatus.DeadlineExceeded,
  GrpcStatus.Aborted,
  GrpcStatus.OutOfRange,
  GrpcStatus.Unavailable,
  GrpcStatus.DataLoss,
  GrpcStatus.ResourceExhausted,
]);

export interface OtlpCollectorOptions {
  readonly host: string;
  readonly port: number;
  readonly lookup: LookupFunction;
  readonly clock: Clock;
  readonly timers: Timers;
  /** The result of `encodeResource`. */
  readonly resource: Uint8Array;
  readonly scope: string;
  /** Sent with each export. They may contain credentials. */
  readonly headers: Metadata;
}

export class OtlpCollector implements Collector {
  readonly #options: OtlpCollectorOptions;
  /** Aborts in-flight operations on close. */
  readonly #closing = new AbortController();
  #channel: GrpcChannel | null = null;

  constructor(options: OtlpCollectorOptions) {
    this.#options = options;
  }

  async deliver(spans: readonly FinishedSpan[]): Promise<Delivery> {
    const { headers, resource, scope } = this.#options;
    try {
      const channel = await this.#connected();
      const request = encodeExportRequest(resource, scope, spans);
      const response = await channel.unary(EXPORT_PATH, request, {
        metadata: headers,
        timeoutMs: EXPORT_TIMEOUT_MS,
        signal: this.#closing.signal,
      });
      return decodeExportResponse(response);
    } catch (error) {
      if (!(error instanceof GrpcError) || WORTH_REPEATING.has(error.status)) throw error;
      return { rejected: spans.length, reason: error.message };
    }
  }

  async close(): Promise<void> {
    this.#closing.abort();
    await this.#channel?.close();
  }

  async #connected(): Promise<GrpcChannel> {
    if (this.#channel?.isUsable === true) return this.#channel;
    const { host, port, lookup, clock, timers } = this.#options;
    this.#channel = await GrpcChannel.connect({
      host,
      port,
      lookup,
      clock,
      timers,
      connectTimeoutMs: EXPORT_TIMEOUT_MS,
      signal: this.#closing.signal,
    });
    return this.#channel;
  }
}

/**
 * Distributed tracing (--enable-distributed-tracing), put together: calls get spans, the log adds its
 * part, and a collector gets them all. Loaded only where it is asked for.
 */

import { randomBytes } from "node:crypto";
import type { Clock, Timers } from "@kvorum/base";
import type { GrpcRoutes, UnaryCall } from "@kvorum/http2";
import { EntryTimes, SERVER_VERSION, type Waiter } from "@kvorum/member";
import type { AddressBook } from "@kvorum/names";
import type { Counter, Logger } from "@kvorum/telemetry";
import type { TracingSettings } from "../config/server-config.ts";
import { encodeResource } from "./otlp.ts";
import { OtlpCollector } from "./otlp-collector.ts";
import { SpanExporter } from "./span-exporter.ts";
import { spanOf, TracedRoutes } from "./traced-calls.ts";
import { TracedWaiter } from "./traced-proposals.ts";
import { Tracer } from "./tracer.ts";

const SCOPE = "kvorum";

export interface RequestTracingOptions {
  readonly settings: TracingSettings;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly names: Pick<AddressBook, "lookup">;
  readonly logger: Logger;
  readonly dropped: Pick<Counter, "add">;
}

export class RequestTracing {
  /** For the services: their calls are traced. */
  readonly routes: GrpcRoutes;
  /** For the member. */
  readonly entryTimes = new EntryTimes();
  readonly #exporter: SpanExporter;

  constructor(options: RequestTracingOptions) {
    const { clock, logger, names, settings, timers } = options;
    const { address, instanceId, serviceName, samplesPerMillion } = settings;
    const collector = new OtlpCollector({
      clock,
      timers,
      host: address.hostname,
      port: Number(address.port),
      lookup: names.lookup,
      scope: SCOPE,
      resource: encodeResource([
        ["service.name", serviceName],
        ["service.version", SERVER_VERSION],
        ...(instanceId === "" ? [] : [["service.instance.id", instanceId] as const]),
      ]),
    });
    const exporter = new SpanExporter({ collector, timers, logger, dropped: options.dropped });
    this.#exporter = exporter;
    this.routes = new TracedRoutes(
      new Tracer({
        clock,
        samplesPerMillion,
        randomHex: (bytes) => randomBytes(bytes).toString("hex"),
        random: Math.random,
        finished: (span) => exporter.add(span),
      }),
    );
    logger.info("distributed tracing enabled", {
      address: `${address.hostname}:${address.port}`,
      "service-name": serviceName,
      "service-instance-id": instanceId,
      "sampling-rate": samplesPerMillion,
    });
  }

  /** Who waits for the entry of a call; with the call's span, where it has one. */
  waiterOf(call: UnaryCall, waiter: Waiter, proposedMs: number): Waiter {
    const span = spanOf(call);
    return span === null ? waiter : new TracedWaiter(span, waiter, this.entryTimes, proposedMs);
  }

  /** Gives the collector a last chance; what it does not take is dropped. */
  close(): Promise<void> {
    return this.#exporter.close();
  }
}

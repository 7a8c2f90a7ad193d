/** Connects the tracer to the member's requests and to the collector. */

import { randomBytes } from "node:crypto";
import { assert } from "@kvorum/base";
import { SERVER_VERSION } from "@kvorum/member";
import type { ExtensionHost } from "@kvorum/server/extension";
import { counter, createMetrics } from "@kvorum/telemetry";
import { exportHeaders, resourceAttributes } from "./otel-variables.ts";
import { encodeResource } from "./otlp.ts";
import { OtlpCollector } from "./otlp-collector.ts";
import { traceRequests } from "./request-spans.ts";
import { SpanExporter } from "./span-exporter.ts";
import { Tracer } from "./tracer.ts";

export function start(host: ExtensionHost): void {
  const { clock, config, log, lookup, timers } = host;
  assert(config.tracing !== null, "tracing is not configured");
  const { address, instanceId, serviceName, samplesPerMillion } = config.tracing;
  // The flags take precedence over the variable, as in etcd.
  const attributes = new Map([
    ["service.version", SERVER_VERSION],
    ...resourceAttributes(process.env, log),
    ["service.name", serviceName],
  ]);
  if (instanceId !== "") attributes.set("service.instance.id", instanceId);
  const collector = new OtlpCollector({
    clock,
    timers,
    host: address.hostname,
    port: Number(address.port),
    lookup,
    scope: "kvorum",
    resource: encodeResource([...attributes]),
    headers: exportHeaders(process.env, log),
  });
  const { dropped } = createMetrics(host.metrics, {
    dropped: counter("kvorum_trace_spans_dropped_total", "Spans that never reached the collector."),
  });
  const exporter = new SpanExporter({ collector, timers, logger: log, dropped });
  const tracer = new Tracer({
    clock,
    samplesPerMillion,
    randomHex: (bytes) => randomBytes(bytes).toString("hex"),
    random: Math.random,
    finished: (span) => exporter.add(span),
  });
  host.intercept(traceRequests(tracer), { needsPhases: true });
  host.onStop(() => exporter.close());
  log.info("distributed tracing enabled", {
    address: `${address.hostname}:${address.port}`,
    "service-name": serviceName,
    "service-instance-id": instanceId,
    "sampling-rate": samplesPerMillion,
  });
}

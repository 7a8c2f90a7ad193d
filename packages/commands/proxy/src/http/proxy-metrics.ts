/**
 * The proxy's `/metrics`, with the names and labels of etcd's proxy. HTTP/2 requests are not counted,
 * because they are tunneled without being parsed.
 */

import { Counter, Histogram, Labelled, MetricsRegistry } from "@kvorum/telemetry";

/** Seconds: 0.5 ms to 2 s. */
const HANDLING_BOUNDS = Array.from({ length: 13 }, (_, i) => 0.0005 * 2 ** i);

/** Why a request, or one attempt to forward it, failed. */
export type DropReason = "zero_endpoints" | "failed_sending_request" | "failed_getting_response";

export class ProxyMetrics {
  readonly #registry = new MetricsRegistry();
  readonly #requests = new Labelled(["method"], () => new Counter());
  readonly #handled = new Labelled(["method", "code"], () => new Counter());
  readonly #dropped = new Labelled(["method", "proxying_error"], () => new Counter());
  readonly #durations = new Labelled(["method"], () => new Histogram(HANDLING_BOUNDS));

  constructor(registerProcessMetrics: (registry: MetricsRegistry) => void) {
    registerProcessMetrics(this.#registry);
    const counters = [
      ["etcd_proxy_requests_total", "Requests received.", this.#requests],
      [
        "etcd_proxy_handled_total",
        "Requests that received a response from a member.",
        this.#handled,
      ],
      ["etcd_proxy_dropped_total", "Requests that were not forwarded.", this.#dropped],
    ] as const;
    for (const [name, help, family] of counters) {
      const writeSeries = (output: ExpositionWriter): void => output.labelled(name, family);
      this.#registry.add({ name, help, type: "counter", writeSeries });
    }
    const name = "etcd_proxy_handling_duration_seconds";
    this.#registry.add({
      name,
      type: "histogram",
      help: "Time to the first byte of a member's response.",
      writeSeries: (output) => output.labelled(name, this.#durations),
    });
  }

  received(method: string): void {
    this.#requests.child(method).increment();
  }

  handled(method: string, response: { readonly status: number; readonly seconds: number }): void {
    this.#handled.child(method, String(response.status)).increment();
    this.#durations.child(method).observe(response.seconds);
  }

  dropped(method: string, reason: DropReason): void {
    this.#dropped.child(method, reason).increment();
  }

  /** Returns the metrics in the Prometheus text format. */
  expose(): string {
    return this.#registry.expose();
  }
}

type ExpositionWriter = Parameters<Parameters<MetricsRegistry["add"]>[0]["writeSeries"]>[0];

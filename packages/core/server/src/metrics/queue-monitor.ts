/** Exports the state of the queues of expensive work, and warns about a standing queue. */

import type { Clock, QueueStatus } from "@kvorum/base";
import type { Logger, MetricsRegistry } from "@kvorum/telemetry";
import type { ServerMetrics } from "./families.ts";

/** An overloaded queue is reported once it has not been empty for this long. */
const STANDING_MS = 5000;
const WARNING_INTERVAL_MS = 60_000;

export interface QueueMonitorOptions {
  readonly registry: MetricsRegistry;
  readonly metrics: ServerMetrics;
  readonly clock: Pick<Clock, "monotonicMs">;
  readonly logger: Pick<Logger, "warn">;
}

/** @param queues - by the value of the `queue` label. A member without TLS has no handshake queue. */
export function monitorQueues(
  queues: Readonly<Record<string, QueueStatus | undefined>>,
  { registry, metrics, clock, logger }: QueueMonitorOptions,
): void {
  for (const [name, queue] of Object.entries(queues)) {
    if (queue === undefined) continue;
    registry.onScrape(() => {
      metrics.queueLength.child(name).set(queue.length);
      metrics.queueOldestWait.child(name).set(Math.round(queue.oldestWaitMs) / 1000);
      metrics.queueStarted.child(name).value = queue.startedTotal;
      metrics.queueWaited.child(name).value = Math.round(queue.waitedMsTotal) / 1000;
      metrics.queueDropped.child(name).value = queue.droppedTotal;
    });
    let nextWarningMs = Number.NEGATIVE_INFINITY;
    queue.onOverload = (standingMs) => {
      const nowMs = clock.monotonicMs();
      if (standingMs < STANDING_MS || nowMs < nextWarningMs) return;
      nextWarningMs = nowMs + WARNING_INTERVAL_MS;
      logger.warn("work is arriving faster than this member can serve it", {
        queue: name,
        length: queue.length,
        "oldest-wait-ms": Math.round(queue.oldestWaitMs),
        "dropped-total": queue.droppedTotal,
        remedy: "give the member more CPU, or run kvorum doctor for advice on this queue",
      });
    };
  }
}

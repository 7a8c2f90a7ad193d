import assert from "node:assert/strict";
import { test } from "node:test";
import { CallerQueue } from "@kvorum/base";
import { FakeTime } from "@kvorum/base/testing";
import { MetricsRegistry } from "@kvorum/telemetry";
import { createServerMetrics } from "./families.ts";
import { monitorQueues } from "./queue-monitor.ts";

function fixture() {
  const clock = new FakeTime();
  const queue = new CallerQueue(clock);
  const registry = new MetricsRegistry();
  const warnings: unknown[] = [];
  monitorQueues(
    { passwords: queue, peer_handshakes: undefined },
    {
      registry,
      metrics: createServerMetrics(registry),
      clock,
      logger: {
        warn: (_message, fields) => warnings.push([clock.monotonicMs(), fields?.["queue"]]),
      },
    },
  );
  return { clock, queue, registry, warnings };
}

test("a queue's length, waiting time and dropped work are exported", () => {
  const { clock, queue, registry } = fixture();
  for (const hasLeft of [true, false, false, false]) queue.push({ hasLeft: () => hasLeft });
  clock.advance(1500);
  queue.take();
  assert.deepEqual(
    registry
      .expose()
      .match(/^kvorum_queue_.*/gm)
      ?.sort(),
    [
      'kvorum_queue_dropped_total{queue="passwords"} 1',
      'kvorum_queue_length{queue="passwords"} 2',
      'kvorum_queue_oldest_wait_seconds{queue="passwords"} 1.5',
      'kvorum_queue_started_total{queue="passwords"} 1',
      'kvorum_queue_waited_seconds_total{queue="passwords"} 1.5',
    ],
  );
});

test("a standing queue is logged once a minute", () => {
  const { clock, queue, warnings } = fixture();
  for (let second = 0; second < 100; second++) {
    queue.push({});
    clock.advance(1000);
  }
  assert.deepEqual(warnings, [
    [5000, "passwords"],
    [65_000, "passwords"],
  ]);
});

import assert from "node:assert/strict";
import { test } from "node:test";
import { FakeTime, settled } from "@kvorum/base/testing";
import { Counter, Logger } from "@kvorum/telemetry";
import { BATCH_INTERVAL_MS, BATCH_SPANS, MAX_QUEUED_SPANS } from "./limits.ts";
import { type Delivery, SpanExporter } from "./span-exporter.ts";
import type { FinishedSpan } from "./tracer.ts";

class Site {
  readonly time = new FakeTime();
  readonly dropped = new Counter();
  readonly batches: string[][] = [];
  respond: () => Promise<Delivery> = async () => ({ rejected: 0, reason: "" });
  isClosed = false;
  readonly exporter = new SpanExporter({
    timers: this.time,
    dropped: this.dropped,
    logger: Logger.create({ level: "fatal", format: "json", sinks: [], clock: this.time }),
    collector: {
      deliver: async (spans) => {
        const response = await this.respond();
        this.batches.push(spans.map(({ name }) => name));
        return response;
      },
      close: async () => {
        this.isClosed = true;
      },
    },
  });

  add(count: number, name = "span"): void {
    for (let i = 0; i < count; i++) this.exporter.add({ name } as FinishedSpan);
  }
}

const away = (): Promise<never> => Promise.reject(new Error("connection refused"));

test("spans are exported after the batch interval, or immediately when a batch is full", async () => {
  const site = new Site();
  site.add(2);
  await site.time.advanceSettled(BATCH_INTERVAL_MS - 1);
  assert.equal(site.batches.length, 0);
  await site.time.advanceSettled(1);
  assert.deepEqual(site.batches, [["span", "span"]]);
  site.add(2 * BATCH_SPANS + 1);
  await site.time.advanceSettled(0);
  assert.deepEqual(
    site.batches.slice(1).map((batch) => batch.length),
    [BATCH_SPANS, BATCH_SPANS],
  );
});

test("the oldest spans are dropped while the collector is down, and the rest are sent later", async () => {
  const site = new Site();
  site.respond = away;
  site.add(1, "old");
  await site.time.advanceSettled(10 * BATCH_INTERVAL_MS);
  site.add(MAX_QUEUED_SPANS, "new");
  assert.equal(site.dropped.value, BATCH_SPANS);
  site.respond = async () => ({ rejected: 0, reason: "" });
  await site.time.advanceSettled(100 * BATCH_INTERVAL_MS);
  const delivered = site.batches.flat();
  assert.equal(delivered.length, MAX_QUEUED_SPANS + 1 - BATCH_SPANS);
  assert.ok(!delivered.includes("old"));
});

test("spans that the collector rejects are counted and not retried", async () => {
  const site = new Site();
  site.respond = async () => ({ rejected: 2, reason: "too old" });
  site.add(3);
  await site.time.advanceSettled(10 * BATCH_INTERVAL_MS);
  assert.equal(site.dropped.value, 2);
  assert.equal(site.batches.length, 1);
});

test("close() flushes pending spans, with a timeout", async () => {
  const prompt = new Site();
  prompt.add(3);
  await prompt.exporter.close();
  assert.equal(prompt.batches.flat().length, 3);
  assert.ok(prompt.isClosed);

  const silent = new Site();
  silent.respond = () => new Promise(() => {});
  silent.add(3);
  const closed = silent.exporter.close();
  await silent.time.advanceSettled(BATCH_INTERVAL_MS);
  await closed;
  assert.ok(silent.isClosed);

  const rejecting = new Site();
  rejecting.respond = away;
  rejecting.add(3);
  await rejecting.exporter.close();
  assert.equal(rejecting.dropped.value, 3);
  await settled();
  assert.equal(rejecting.time.waitingCount, 0);
});

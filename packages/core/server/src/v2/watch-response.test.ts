import assert from "node:assert/strict";
import { test } from "node:test";
import { Scheduler, WorkQueue } from "@kvorum/base";
import { ManualLoop } from "@kvorum/base/testing";
import type { Keyspace, KeyspaceEvent } from "@kvorum/store";
import type { HttpExchange } from "../http/exchange.ts";
import { type Delivery, WatchResponse } from "./watch-response.ts";

test("a long event is rendered incrementally and fully written before the next event", () => {
  const log: string[] = [];
  const loop = new ManualLoop();
  const queue = new WorkQueue<Delivery>(new Scheduler(loop, 0), "events", (deliver) => deliver());
  const exchange = {
    onGone: () => {},
    onDrain: () => {},
    begin: () => {},
    end: () => log.push("end"),
    write: (text: string) => {
      log.push(text);
      return true;
    },
  } as Partial<HttpExchange> as HttpExchange;
  function* rendering(): Generator<void, readonly string[]> {
    log.push("step 1");
    yield;
    log.push("step 2");
    yield;
    return ["long ", "event"];
  }
  const long = {} as KeyspaceEvent;
  const watch = new WatchResponse(exchange, {
    path: "/1/a",
    isRecursive: false,
    isStream: true,
    queue,
    ended: () => {},
    isAllowed: () => true,
    render: (event) => (event === long ? rendering() : ["short"]),
  });
  const keyspace = { watch: () => () => {} } as unknown as Keyspace;
  watch.start(keyspace, 0, () => {});
  watch.deliver(long);
  watch.deliver({} as KeyspaceEvent);
  while (!loop.isIdle) {
    log.push("turn");
    loop.iterate();
  }
  assert.deepEqual(log, [
    "turn",
    "step 1",
    "turn",
    "step 2",
    "turn",
    "long ",
    "event",
    "turn",
    "short",
  ]);
});

test("an interrupted HTTP/1.0 watch is completed only if its client has read its events", () => {
  const log: string[] = [];
  for (const bufferedBytes of [0, 1]) {
    const exchange = {
      isHttp10: true,
      bufferedBytes,
      header: () => undefined,
      end: () => log.push("end"),
      destroy: () => log.push("destroy"),
    } as Partial<HttpExchange> as HttpExchange;
    new WatchResponse(exchange, {
      path: "/1/a",
      isRecursive: false,
      isStream: true,
      queue: new WorkQueue<Delivery>(new Scheduler(new ManualLoop(), 0), "events", () => false),
      ended: () => {},
      isAllowed: () => true,
      render: () => [],
    }).end();
  }
  assert.deepEqual(log, ["end", "destroy"]);
});

test("a watch that is no longer allowed is closed instead of receiving its next event", () => {
  const loop = new ManualLoop();
  const log: string[] = [];
  const exchange = {
    header: () => undefined,
    write: (text: string) => log.push(text) > 0,
    destroy: () => log.push("destroy"),
  } as Partial<HttpExchange> as HttpExchange;
  const watch = new WatchResponse(exchange, {
    path: "/1/a",
    isRecursive: false,
    isStream: true,
    queue: new WorkQueue<Delivery>(new Scheduler(loop, 0), "events", (deliver) => deliver()),
    isAllowed: () => log.length === 0,
    ended: () => {},
    render: () => ["event"],
  });
  for (let i = 0; i < 3; i++) watch.deliver({} as KeyspaceEvent);
  while (!loop.isIdle) loop.iterate();
  assert.deepEqual(log, ["event", "destroy"]);
});

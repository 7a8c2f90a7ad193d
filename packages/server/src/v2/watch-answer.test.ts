import assert from "node:assert/strict";
import { test } from "node:test";
import type { Timers } from "@kvorum/base";
import type { Keyspace, KeyspaceEvent } from "@kvorum/store";
import type { HttpExchange } from "../http/exchange.ts";
import { DeliveryQueue } from "./delivery-queue.ts";
import { WatchAnswer } from "./watch-answer.ts";

test("a long event is rendered in turns, and written whole before the next one", () => {
  const log: string[] = [];
  let turn: (() => void) | null = null;
  const timers = {
    soon: (callback: () => void) => {
      turn = callback;
      return { cancel: () => {} };
    },
  } as Partial<Timers> as Timers;
  let nowMs = 0;
  // Each look at the clock ends a turn.
  const queue = new DeliveryQueue({ timers, nowMs: () => (nowMs += 1000) });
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
  const watch = new WatchAnswer(exchange, {
    path: "/1/a",
    isRecursive: false,
    isStream: true,
    queue,
    ended: () => {},
    render: (event) => (event === long ? rendering() : ["short"]),
  });
  const keyspace = { watch: () => () => {} } as unknown as Keyspace;
  watch.start(keyspace, 0, () => {});
  watch.deliver(long);
  watch.deliver({} as KeyspaceEvent);
  for (let run = turn as (() => void) | null; run !== null; run = turn) {
    turn = null;
    log.push("turn");
    run();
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

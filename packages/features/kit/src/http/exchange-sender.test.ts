import assert from "node:assert/strict";
import { test } from "node:test";
import type { HttpExchange } from "@kvorum/server/extension";
import { ExchangeSender } from "./exchange-sender.ts";

test("a sender may have left if it has half-closed or reset the connection", () => {
  for (const [isGone, mayHaveLeft, expected] of [
    [false, false, false],
    [false, true, true],
    [true, false, true],
  ]) {
    const exchange = { mayHaveLeft, onGone: (callback: () => void) => isGone && callback() };
    assert.equal(new ExchangeSender(exchange as unknown as HttpExchange).mayHaveLeft, expected);
  }
});

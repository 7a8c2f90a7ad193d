import assert from "node:assert/strict";
import { test } from "node:test";
import { isQueueKey } from "./queue.ts";

test("an item with a chosen ID and its index belong to a queue, unlike other keys under ids/", () => {
  const id = "00000-0000000000000007-0a1b2c3d-0000-4000-8000-0123456789ab~order/1";
  assert.equal(isQueueKey(`q/items/${id}`, "value"), true);
  assert.equal(isQueueKey("q/ids/order/1", null, Buffer.from(id)), true);
  assert.equal(isQueueKey("q/ids/order/1", "7", undefined), false);
});

import assert from "node:assert/strict";
import { test } from "node:test";
import type { ReplicaView } from "@kvorum/server/extension";
import { ofKey } from "../calls/ranges.ts";
import { ENTRY_OVERHEAD_BYTES, MAX_MEASURING_STEPS, RESERVED_PAGE_BYTES } from "../limits.ts";
import { measureTransaction } from "./transaction-size.ts";

const LARGE_BYTES = 256 << 10;
const ENTRY_BYTES = ENTRY_OVERHEAD_BYTES + "key".length;

/** Each read finds `values`, one in each step. Null is a step that finds only deleted keys. */
function measure(values: readonly (number | null)[], { bodyBytes = 0, readsCount = 1 } = {}) {
  let steps = 0;
  const visitLive: ReplicaView["keys"]["visitLive"] = ({ start }, { keysOnly }, visit) => {
    const valueBytes = values[steps++ % values.length];
    if (typeof valueBytes === "number") visit("key", keysOnly ? 0 : valueBytes);
    return steps % values.length === 0 ? null : start;
  };
  const job = measureTransaction(
    { revision: 1, keys: { visitLive } as ReplicaView["keys"] },
    { reads: new Array(readsCount).fill(ofKey(Buffer.from("key"))), bodyBytes, writes: false },
  );
  for (let yields = 0; ; yields++) {
    const step = job.next();
    if (step.done) return { bytes: step.value, steps };
    assert.equal(steps, yields + 1, "the job yields after each step");
  }
}

test("the size is the body plus the entries of every read", () => {
  const { bytes } = measure([1000, null, 20], { bodyBytes: 7, readsCount: 2 });
  assert.equal(bytes, 7 + 2 * (1020 + 2 * ENTRY_BYTES));
});

test("from 256 KiB, a transaction counts as a whole page, and measuring stops", () => {
  assert.equal(measure([LARGE_BYTES - ENTRY_BYTES - 1]).bytes, LARGE_BYTES - 1);
  assert.deepEqual(measure([LARGE_BYTES - ENTRY_BYTES, 1, 1]), {
    bytes: RESERVED_PAGE_BYTES,
    steps: 1,
  });
  assert.equal(measure([null], { bodyBytes: LARGE_BYTES }).bytes, RESERVED_PAGE_BYTES);
});

test("ranges of deleted keys cannot make measuring take unbounded time", () => {
  assert.equal(measure([null], { readsCount: MAX_MEASURING_STEPS }).bytes, 0);
  assert.deepEqual(measure([null, null], { readsCount: MAX_MEASURING_STEPS }), {
    bytes: RESERVED_PAGE_BYTES,
    steps: MAX_MEASURING_STEPS + 1,
  });
});

import assert from "node:assert/strict";
import { test } from "node:test";
import { MAX_SETTLED_SIGNALS } from "../limits.ts";
import { SmallEtcd } from "../testing/small-etcd.ts";
import { abortWithLease } from "./settled-signals.ts";

test("a lease aborts only the most recently settled signals", async () => {
  const lease = await new SmallEtcd().connect().store.lease(5);
  const controllers = Array.from({ length: MAX_SETTLED_SIGNALS + 2 }, () => new AbortController());
  for (const controller of controllers) abortWithLease(lease, controller);
  await lease.release();
  assert.deepEqual(
    controllers.map(({ signal }) => signal.aborted),
    controllers.map((_, at) => at >= 2),
  );
});

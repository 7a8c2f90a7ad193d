import assert from "node:assert/strict";
import { test } from "node:test";
import { ValueError } from "../codecs.ts";
import { SmallEtcd } from "../testing/small-etcd.ts";
import { LiveValue } from "./live-value.ts";

test("LiveValue.changes() skips and reports a value that it cannot decode", async () => {
  const { store } = new SmallEtcd().connect();
  const limits = await LiveValue.open(store.json<number>(), "limits");
  const errors: unknown[] = [];
  const changes = limits.changes({ onUnreadable: (error) => errors.push(error) });
  const first = changes.next();
  await store.put("limits", "1");
  assert.equal((await first).value, 1);
  await store.put("limits", "{ half");
  await store.put("limits", "2");
  assert.equal((await changes.next()).value, 2);
  assert.deepEqual(
    errors.map((error) => error instanceof ValueError),
    [true],
  );
  limits.close();
});

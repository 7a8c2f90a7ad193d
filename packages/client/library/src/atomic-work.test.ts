import assert from "node:assert/strict";
import { test } from "node:test";
import { settled } from "@kvorum/base/testing";
import { CallFailure } from "@kvorum/transport";
import { SmallEtcd } from "./testing/small-etcd.ts";

test("atomically: a failed first read causes no unhandled rejection", async () => {
  const etcd = new SmallEtcd();
  const { store } = etcd.connect();
  const unhandled: unknown[] = [];
  const onUnhandled = (error: unknown): void => void unhandled.push(error);
  process.prependListener("unhandledRejection", onUnhandled);
  etcd.onCall = () => {
    throw new CallFailure({ status: 13, message: "no response", isSent: true });
  };
  await assert.rejects(
    store.atomically((view) => view.get("a")),
    /no response/,
  );
  await settled();
  process.removeListener("unhandledRejection", onUnhandled);
  assert.deepEqual(unhandled, []);
});

import assert from "node:assert/strict";
import { test } from "node:test";
import { CallFailure } from "@kvorum/transport";
import { SmallEtcd } from "./testing/small-etcd.ts";

test("a grant is retried on the next endpoint, and only then is the earlier lease revoked", async () => {
  const etcd = new SmallEtcd();
  const { store, client } = etcd.connect(null, { endpoints: ["a:1", "b:1"] });
  etcd.onResponse = () => {
    etcd.onResponse = () => {};
    throw new CallFailure({ status: 14, message: "connection reset", isSent: true });
  };
  const [lease] = await Promise.all([store.lease(60), etcd.time.advanceSettled(1000)]);
  assert.deepEqual(etcd.calls, ["LeaseGrant", "LeaseGrant", "LeaseRevoke"]);
  assert.deepEqual([...etcd.leases.keys()], [lease.id]);
  client.close();
});

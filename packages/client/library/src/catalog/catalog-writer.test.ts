import assert from "node:assert/strict";
import { test } from "node:test";
import { beatKey, parseDefinition } from "@kvorum/catalog";
import { CallFailure } from "@kvorum/transport";
import { SmallEtcd } from "../testing/small-etcd.ts";
import { CatalogWriter } from "./catalog-writer.ts";

const NAME = { service: "web", id: "1" };
const DEFINITION = parseDefinition({
  address: "a:1",
  checks: [{ type: "ttl", id: "alive", ttlSeconds: 3600, initialState: "passing" }],
});

async function start() {
  const etcd = new SmallEtcd();
  const { store } = etcd.connect();
  const checker = { name: "m", prefix: "services/", datacenter: "dc1" };
  await store.put("kvorum/catalog/checkers/1", JSON.stringify(checker));
  const assertOneLease = async () => {
    const beat = await store.entry(beatKey(NAME, "alive"));
    assert.deepEqual([...etcd.leases.keys()], [beat?.lease]);
  };
  return { etcd, writer: new CatalogWriter(store.retrying(), "services/"), assertOneLease };
}

test("conflicting registrations of a TTL check leave no unused lease", async () => {
  const { etcd, writer, assertOneLease } = await start();
  await Promise.all([1, 2, 3].map(() => writer.register(NAME, DEFINITION)));
  assert.equal(etcd.calls.filter((method) => method === "LeaseGrant").length, 3);
  await assertOneLease();
});

test("a registration whose response is lost keeps the lease of its heartbeat", async () => {
  const { etcd, writer, assertOneLease } = await start();
  etcd.onResponse = () => {
    if (!etcd.keys.includes(beatKey(NAME, "alive"))) return;
    etcd.onResponse = () => {};
    throw new CallFailure({ status: 14, message: "connection reset", isSent: true });
  };
  await Promise.all([writer.register(NAME, DEFINITION), etcd.time.advanceSettled(2000)]);
  assert.equal(etcd.calls.filter((method) => method === "LeaseGrant").length, 1);
  await assertOneLease();
});

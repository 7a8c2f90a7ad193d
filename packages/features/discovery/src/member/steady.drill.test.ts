import assert from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { test } from "node:test";
import { until } from "@kvorum/base/testing";
import { definitionKey } from "@kvorum/catalog";
import { startTestMember } from "@kvorum/testkit/features";

const INSTANCES = 5000;

test("5,000 steady checks cause no writes", async (t) => {
  let connections = 0;
  const target = createServer((socket) => {
    connections++;
    socket.destroy();
  });
  await once(target.listen(0, "127.0.0.1"), "listening");
  const address = `127.0.0.1:${(target.address() as AddressInfo).port}`;
  const flags = ["--enable-catalog", `--health-check-allow=${address}`, "--log-level=warn"];
  const { etcd } = await startTestMember(t, { flags });
  t.after(() => target.close());
  const call = { timeoutMs: null };
  const value = JSON.stringify({
    address,
    checks: [{ type: "tcp", timeoutMs: 60_000 }],
  });
  for (let service = 0; service < INSTANCES / 100; service++) {
    const keys = Array.from({ length: 100 }, (_, id) =>
      definitionKey({ service: `s${service}`, id: `${id}` }),
    );
    await etcd.transaction({ do: keys.map((put) => ({ put, value })) }, call);
  }
  await until(async () => (await etcd.count({ prefix: "services/" }, call)) === INSTANCES, {
    intervalMs: 100,
  });

  const logIndex = async () => (await etcd.raw.maintenance.status({}, call)).raftIndex;
  const checker = async () =>
    (await etcd.getAll({ prefix: "kvorum/catalog/checkers/" }, call))[0]?.revision;
  // On an overloaded host the checker's lease can expire, which is a write. Measure again then.
  for (let attempt = 0; attempt < 5; attempt++) {
    const before = { checker: await checker(), index: await logIndex(), connections };
    await until(() => connections >= before.connections + INSTANCES, { intervalMs: 100 });
    const index = await logIndex();
    if (before.checker === undefined || before.checker !== (await checker())) continue;
    assert.equal(index, before.index);
    return;
  }
  assert.fail("the checker's lease expired during each of five rounds of checks");
});

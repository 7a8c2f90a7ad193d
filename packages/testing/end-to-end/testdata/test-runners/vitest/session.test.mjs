import { etcdForTests } from "kvorum/testing";
import * as vitest from "vitest";

const etcd = etcdForTests(vitest);

vitest.test("a session ends", async () => {
  const lease = await etcd.client.lease(30);
  await etcd.client.put("session", "ann", { lease });
  await etcd.server.advance(60_000);
  vitest.expect(await etcd.client.get("session")).toBe(null);
});

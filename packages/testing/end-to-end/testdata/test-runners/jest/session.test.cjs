const { etcdForTests } = require("kvorum/testing");

const etcd = etcdForTests(globalThis);

test("a session expires", async () => {
  const lease = await etcd.client.lease(30);
  await etcd.client.put("session", "ann", { lease });
  await etcd.server.advance(60_000);
  expect(await etcd.client.get("session")).toBe(null);
});

test("fake timers do not block the server or the client", async () => {
  jest.useFakeTimers();
  await etcd.client.put("greeting", "hello");
  await etcd.server.advance(60_000);
  expect(await etcd.client.get("greeting")).toBe("hello");
  jest.useRealTimers();
});

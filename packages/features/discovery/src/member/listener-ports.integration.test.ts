import assert from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { test } from "node:test";
import { until } from "@kvorum/base/testing";
import { definitionKey, healthKey } from "@kvorum/catalog";
import { startTestMember } from "@kvorum/testkit/features";

test("a probe of the member's DNS or Consul port needs an entry for exactly that port", async (t) => {
  const placeholder = createServer();
  await once(placeholder.listen(0, "127.0.0.1"), "listening");
  const consulPort = (placeholder.address() as AddressInfo).port;
  await once(placeholder.close(), "close");
  const { etcd, output } = await startTestMember(t, {
    flags: [
      "--enable-catalog",
      "--health-check-allow=127.0.0.1",
      "--listen-dns-urls=tcp://127.0.0.1:0",
      `--listen-consul-urls=http://127.0.0.1:${consulPort}`,
    ],
  });
  const dnsPort = () => /"serving DNS","address":"127\.0\.0\.1:(\d+)"/.exec(output.join(""))?.[1];
  await until(() => dnsPort() !== undefined);
  const checks = [{ type: "tcp", intervalMs: 1000, failuresBeforeCritical: 1 }];
  for (const port of [dnsPort(), consulPort]) {
    const name = { service: "web", id: String(port) };
    await etcd.put(definitionKey(name), JSON.stringify({ address: `127.0.0.1:${port}`, checks }));
    await until(async () => (await etcd.count({ prefix: healthKey(name) })) === 1);
    assert.match((await etcd.entry(healthKey(name)))!.value, /members listen on port/);
  }
});

import assert from "node:assert/strict";
import { createServer } from "node:http";
import { type AddressInfo, Socket } from "node:net";
import { test } from "node:test";
import { systemClock } from "@kvorum/http2";
import { Logger } from "@kvorum/telemetry";
import { DiscoveryClient, withoutCredentials } from "./discovery-client.ts";

const log = Logger.create({ level: "fatal", format: "json", sinks: [], clock: systemClock });

test("DiscoveryClient enables TCP keep-alive on a long-poll connection", async (t) => {
  const keepAlive = t.mock.method(Socket.prototype, "setKeepAlive");
  let keepAliveCallsCount = -1;
  const server = createServer((_request, response) => {
    keepAliveCallsCount = keepAlive.mock.callCount();
    response.end("changed");
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  try {
    const { port } = server.address() as AddressInfo;
    await new DiscoveryClient({ proxy: "", log }).wait(`http://127.0.0.1:${port}/token?wait=true`);
    assert.equal(keepAliveCallsCount, 1);
    assert.deepEqual(keepAlive.mock.calls[0]!.arguments, [true, 30_000]);
  } finally {
    server.closeAllConnections();
    server.close();
  }
});

test("DiscoveryClient retries 5xx responses like connection errors", async () => {
  const statuses = [503, 412, 504];
  const server = createServer((_request, response) => {
    response.statusCode = statuses.shift()!;
    response.end("something");
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  try {
    const { port } = server.address() as AddressInfo;
    const pausesMs: number[] = [];
    const pause = async (durationMs: number): Promise<void> => void pausesMs.push(durationMs);
    const client = new DiscoveryClient({ proxy: "", log, pause });
    const reply = await client.send("PUT", `http://127.0.0.1:${port}/token/1`, { value: "a" });
    assert.deepEqual(reply, { status: 412, text: "something", index: 0, isRepeated: true });
    await client.wait(`http://127.0.0.1:${port}/token?wait=true`);
    assert.deepEqual(pausesMs, [2000, 1000]);
  } finally {
    server.closeAllConnections();
    server.close();
  }
});

test("the service and the proxy each receive the credentials from their own URL", async () => {
  const seen: (string | undefined)[] = [];
  const proxy = createServer(({ url, headers }, response) => {
    seen.push(url, headers.authorization, headers["proxy-authorization"]);
    response.end();
  });
  await new Promise<void>((resolve) => proxy.listen(0, "127.0.0.1", resolve));
  try {
    const { port } = proxy.address() as AddressInfo;
    const basic = (pair: string): string => `Basic ${Buffer.from(pair).toString("base64")}`;
    const { url, authorization } = withoutCredentials("http://ann:a%40b%@service.test/token");
    const client = new DiscoveryClient({
      proxy: `http://bob@127.0.0.1:${port}`,
      authorization,
      log,
    });
    await client.send("GET", url);
    assert.deepEqual(seen, ["http://service.test/token", basic("ann:a@b%"), basic("bob:")]);
  } finally {
    proxy.closeAllConnections();
    proxy.close();
  }
});

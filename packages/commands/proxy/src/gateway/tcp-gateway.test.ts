import assert from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, connect, createServer, Socket } from "node:net";
import { test } from "node:test";
import { FakeTime } from "@kvorum/base/testing";
import { silentLog } from "../testing/running-proxy.ts";
import { parseRemote, Remotes } from "./remotes.ts";
import { TcpGateway } from "./tcp-gateway.ts";

test("TcpGateway enables TCP keepalive on both sides of a connection", async (t) => {
  const member = createServer((socket) => socket.end("hello"));
  member.listen(0, "127.0.0.1");
  await once(member, "listening");
  t.after(() => member.close());
  const { port } = member.address() as AddressInfo;
  const gateway = new TcpGateway({
    host: "127.0.0.1",
    port: 0,
    retryDelayMs: 60_000,
    timers: new FakeTime(),
    log: silentLog,
    remotes: new Remotes([parseRemote(`127.0.0.1:${port}`)], silentLog),
  });
  const ownPort = await gateway.listen();
  t.after(() => gateway.close());
  const requested = t.mock.method(Socket.prototype, "setKeepAlive");
  const client = connect(ownPort, "127.0.0.1").resume();
  await once(client, "end");
  client.destroy();
  assert.deepEqual(
    requested.mock.calls.map((call) => call.arguments),
    [
      [true, 15_000],
      [true, 15_000],
    ],
  );
});

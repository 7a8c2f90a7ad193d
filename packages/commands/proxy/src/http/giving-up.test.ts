/** Tests that a client disconnect or a rejected tunnel does not mark a member as failed. */

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer as createHttpServer, get } from "node:http";
import { type AddressInfo, connect, createServer, type Server, type Socket } from "node:net";
import { type TestContext, test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { monitor } from "../testing/idle-monitor.ts";
import { GrpcTunnel } from "./grpc-tunnel.ts";
import { HttpForwarding } from "./http-forwarding.ts";
import type { MemberEndpoints } from "./member-endpoints.ts";
import type { MemberTls } from "./member-tls.ts";
import { createProxyMetrics } from "./proxy-metrics.ts";

async function listening(t: TestContext, server: Server): Promise<number> {
  server.listen(0, "127.0.0.1");
  await once(server, "listening");
  t.after(() => server.close());
  return (server.address() as AddressInfo).port;
}

/** Returns endpoints with a single member, and records each time it is marked as failed. */
function endpointsOf(url: string): { endpoints: MemberEndpoints; failed: string[] } {
  const failed: string[] = [];
  const endpoints = { available: () => [url], fail: (one: string) => failed.push(one) };
  return { endpoints: endpoints as unknown as MemberEndpoints, failed };
}

/** Starts a member that accepts connections but never responds. */
async function silentMember(t: TestContext): Promise<{ port: number; taken: Promise<Socket> }> {
  const server = createServer();
  const taken = once(server, "connection").then(([socket]) => socket as Socket);
  return { port: await listening(t, server), taken };
}

const noTls: MemberTls = { settings: {}, user: "", anonymous: {} };
const tls = () => noTls;

test("HttpForwarding does not mark a member as failed if the client disconnects before the response", async (t) => {
  const member = await silentMember(t);
  const { endpoints, failed } = endpointsOf(`http://127.0.0.1:${member.port}`);
  const forwarding = new HttpForwarding({
    monitor,
    endpoints,
    tls,
    metrics: createProxyMetrics(),
    times: { dialTimeoutMs: 0, writeTimeoutMs: 0, readTimeoutMs: 0 },
  });
  t.after(() => forwarding.close());
  let handled: Promise<void> | null = null;
  const listeners = createHttpServer((request, response) => {
    handled = forwarding.handle(request, response);
  });
  const client = get(`http://127.0.0.1:${await listening(t, listeners)}/v2/keys/a`);
  client.on("error", () => {});
  // The request has arrived, so the member is known to be reachable.
  await once(await member.taken, "data");
  client.destroy();
  await handled;
  assert.deepEqual(failed, []);
});

test("GrpcTunnel does not mark a member as failed if the client disconnects", async (t) => {
  const member = await silentMember(t);
  const { endpoints, failed } = endpointsOf(`https://127.0.0.1:${member.port}`);
  const tunnel = new GrpcTunnel({ monitor, endpoints, tls: () => ({}), dialTimeoutMs: 0 });
  const listeners = createServer((socket) => {
    socket.on("error", () => {});
    tunnel.accept(socket, null);
  });
  const client = connect(await listening(t, listeners), "127.0.0.1");
  const taken = await member.taken;
  await once(taken, "data");
  client.resetAndDestroy();
  // The tunnel decides whether the member failed when its connection to the member closes.
  await once(taken.resume(), "close");
  await setImmediate();
  assert.deepEqual(failed, []);
});

test("GrpcTunnel does not mark a member as failed if it rejects the handshake for a missing certificate", async (t) => {
  const fatalHandshakeFailure = Buffer.from([21, 3, 3, 0, 2, 2, 40]);
  const member = createServer((socket) => {
    socket.once("data", () => socket.end(fatalHandshakeFailure));
  });
  const { endpoints, failed } = endpointsOf(`https://127.0.0.1:${await listening(t, member)}`);
  const tunnel = new GrpcTunnel({ monitor, endpoints, tls: () => ({}), dialTimeoutMs: 0 });
  const listeners = createServer((socket) => tunnel.accept(socket, null));
  const client = connect(await listening(t, listeners), "127.0.0.1");
  client.resume();
  await once(client, "close");
  assert.deepEqual(failed, []);
});

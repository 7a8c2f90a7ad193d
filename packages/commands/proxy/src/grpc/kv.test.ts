import assert from "node:assert/strict";
import { createServer } from "node:net";
import { test } from "node:test";
import { utf8ToBytes } from "@kvorum/base";
import { FakeTime } from "@kvorum/base/testing";
import { auth, kv, lease } from "@kvorum/client";
import { GrpcRoutes, Http2Server } from "@kvorum/http2";
import { etcdserverpb as pb } from "@kvorum/proto";
import { connect, startProxy } from "../testing/running-proxy.ts";

test("an ordered proxy does not serve a cached response older than one it has already returned", async () => {
  let revision = 5;
  const routes = new GrpcRoutes();
  routes.unary("/etcdserverpb.KV/Range", (_message, call) =>
    call.respond(pb.encodeRangeResponse({ header: { revision } })),
  );
  const http2 = new Http2Server({ routes });
  const listener = createServer((socket) => http2.accept(socket, null));
  await new Promise<void>((resolve) => listener.listen(0, "127.0.0.1", resolve));
  const { port } = listener.address() as { readonly port: number };
  const proxy = await startProxy([`127.0.0.1:${port}`], { isOrdered: true });
  const client = connect(proxy.port);
  const read = async (key: string): Promise<number | undefined> => {
    const request = { key: utf8ToBytes(key), serializable: true };
    return (await client.unary(kv.range, request)).header?.revision;
  };
  try {
    assert.equal(await read("a"), 5);
    revision = 6;
    assert.deepEqual([await read("b"), await read("a")], [6, 6]);
  } finally {
    client.close();
    await proxy.close();
    listener.close();
    await http2.shutdown(0);
  }
});

test("a lease revocation or an auth change invalidates cached responses", async () => {
  let revision = 5;
  const routes = new GrpcRoutes();
  routes.unary("/etcdserverpb.KV/Range", (_message, call) =>
    call.respond(pb.encodeRangeResponse({ header: { revision } })),
  );
  routes.unary(lease.revoke.path, (_message, call) => call.respond(new Uint8Array()));
  routes.unary(lease.grant.path, (_message, call) => call.respond(new Uint8Array()));
  routes.unary(auth.enable.path, (_message, call) => call.fail(14, "lost"));
  const http2 = new Http2Server({ routes });
  const listener = createServer((socket) => http2.accept(socket, null));
  await new Promise<void>((resolve) => listener.listen(0, "127.0.0.1", resolve));
  const { port } = listener.address() as { readonly port: number };
  const time = new FakeTime();
  const proxy = await startProxy([`127.0.0.1:${port}`], { clock: time });
  const client = connect(proxy.port);
  const read = async (): Promise<number | undefined> => {
    const request = { key: utf8ToBytes("a"), serializable: true };
    return (await client.unary(kv.range, request)).header?.revision;
  };
  try {
    assert.equal(await read(), 5);
    revision = 6;
    await client.unary(lease.grant, { TTL: 5 });
    assert.equal(await read(), 5, "a lease grant does not invalidate the cache");
    await client.unary(lease.revoke, { ID: 1n });
    assert.equal(await read(), 6);
    revision = 7;
    await assert.rejects(client.unary(auth.enable, {}), /lost/);
    assert.equal(await read(), 7, "the failed request may have been applied");
  } finally {
    client.close();
    await proxy.close();
    listener.close();
    await http2.shutdown(0);
  }
});

import assert from "node:assert/strict";
import { createServer } from "node:net";
import { test } from "node:test";
import { bytesToUtf8, SeededRandom, utf8ToBytes } from "@kvorum/base";
import { FakeTime, testSeeds } from "@kvorum/base/testing";
import { GrpcChannel, GrpcRoutes, Http2Server } from "@kvorum/http2";
import { etcdserverpb as pb } from "@kvorum/proto";
import { auth, kv, lease } from "@kvorum/transport";
import { CACHED_RESPONSE_MS } from "../limits.ts";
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

for (const seed of testSeeds("1-2")) {
  test(`cached reads match direct reads across writes, compactions, permission changes and restores (seed ${seed})`, async () => {
    const random = new SeededRandom(seed);
    const [keys, tokens] = [
      ["a", "b", "c"],
      ["alice.1", "bob.2"],
    ];
    /** The changes, from revision 1. */
    let history: { key: string; value: string }[] = [{ key: "a", value: "first" }];
    let compactRevision = 0;
    let deniedToken = "";
    const routes = new GrpcRoutes();
    routes.unary(kv.range.path, (message, call) => {
      const { key, revision } = pb.decodeRangeRequest(message);
      if (call.metadata("token") === deniedToken) return call.fail(7, "denied");
      if (revision > 0 && revision < compactRevision) return call.fail(11, "compacted");
      if (revision > history.length) return call.fail(11, "future revision");
      const changes = history.slice(0, revision || history.length);
      const value = changes.findLast((change) => change.key === bytesToUtf8(key))?.value ?? "";
      call.respond(pb.encodeRangeResponse({ kvs: [{ key, value: utf8ToBytes(value) }] }));
    });
    for (const { path } of [kv.put, kv.compact, auth.userRevokeRole]) {
      routes.unary(path, (_message, call) => call.respond(new Uint8Array()));
    }
    const http2 = new Http2Server({ routes });
    const listener = createServer((socket) => http2.accept(socket, null));
    await new Promise<void>((resolve) => listener.listen(0, "127.0.0.1", resolve));
    const { port } = listener.address() as { readonly port: number };
    const time = new FakeTime();
    const proxy = await startProxy([`127.0.0.1:${port}`], { clock: time });
    const client = connect(proxy.port);
    const channels = await Promise.all(
      [proxy.port, port].map((port) => GrpcChannel.connect({ host: "127.0.0.1", port })),
    );
    try {
      for (let step = 0; step < 400; step++) {
        const [key, token] = [random.pick(keys), random.pick(tokens)];
        const action = random.below(40);
        if (action < 6) {
          history.push({ key, value: `${step}` });
          await client.unary(kv.put, { key: utf8ToBytes(key) });
        } else if (action === 6) {
          compactRevision = history.length;
          await client.unary(kv.compact, { revision: compactRevision });
        } else if (action === 7) {
          deniedToken = deniedToken === token ? "" : token;
          await client.unary(auth.userRevokeRole, {});
        } else if (action === 8) {
          // A restore bypasses the proxy, so only the expiry of the responses reveals it.
          history = history.slice(0, 1 + random.below(history.length));
          compactRevision = 0;
          time.advance(CACHED_RESPONSE_MS);
        }
        const revision = random.pick([0, 0, 1, Math.max(1, compactRevision)]);
        const request = pb.encodeRangeRequest({
          key: utf8ToBytes(key),
          revision,
          serializable: true,
        });
        const [cached, direct] = await Promise.all(
          channels.map((channel) =>
            channel
              .unary(kv.range.path, request, { metadata: [["token", token]] })
              .then(bytesToUtf8, (error: Error) => error.message),
          ),
        );
        assert.equal(cached, direct, `step ${step}`);
      }
      assert.ok(proxy.proxy.cache.hitsCount > 20);
    } finally {
      client.close();
      for (const channel of channels) await channel.close();
      await proxy.close();
      listener.close();
      await http2.shutdown(0);
    }
  });
}

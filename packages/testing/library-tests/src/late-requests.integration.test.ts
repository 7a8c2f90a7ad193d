/** Delivers requests to a real member long after the client has seen them fail and retried them. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { Etcd, Mutex, Topic } from "@kvorum/library";
import { startEtcd } from "@kvorum/test-server";
import { CallFailure, type Channel, Client, grpcConnector } from "@kvorum/transport";

/** Returns a client whose first call of each of `methods` fails, and is held until `deliver()`. */
function delayingClient(endpoints: readonly string[], methods: readonly string[]) {
  const connect = grpcConnector({ tls: null });
  const pending = new Set(methods);
  const held: (() => Promise<unknown>)[] = [];
  const delayCalls = (channel: Channel) => {
    const unary = channel.unary.bind(channel);
    channel.unary = async (path, request, options) => {
      if (!pending.delete(path.split("/").at(-1)!)) return await unary(path, request, options);
      held.push(() => unary(path, request, { ...options, signal: null }));
      throw new CallFailure({ status: 14, message: "connection reset", isSent: true });
    };
    return channel;
  };
  const client = new Client({
    endpoints,
    connect: async (endpoint) => delayCalls(await connect(endpoint)),
    callTimeoutMs: 60_000,
  });
  const deliver = async () => {
    assert.equal(held.length, methods.length);
    for (const send of held) await Promise.allSettled([send()]);
  };
  return { etcd: new Etcd(client), deliver };
}

for (const [name, use] of Object.entries({
  "publish a message again": (etcd: Etcd) =>
    new Topic(etcd, "topic", { receiptPrefix: "receipts/" }).publish("message"),
  "acquire a released lock": async (etcd: Etcd) =>
    await (await new Mutex(etcd, "lock").acquire({ ttlSeconds: 600 })).release(),
})) {
  test(`a late lease grant does not let a late transaction ${name}`, async (t) => {
    await using server = await startEtcd();
    const observer = server.client({ timeoutMs: 60_000 });
    const { etcd, deliver } = delayingClient(server.endpoints, ["LeaseGrant", "Txn"]);
    t.after(() => etcd.close());
    await use(etcd);
    const before = await observer.list({});
    await deliver();
    const after = await observer.list({});
    assert.deepEqual(
      [after.revision, after.entries.map(({ key }) => key)],
      [before.revision, before.entries.map(({ key }) => key)],
    );
  });
}

import assert from "node:assert/strict";
import { test } from "node:test";
import { until } from "@kvorum/base/testing";
import { clusterFlags, startTestMember } from "@kvorum/testkit/features";
import { lease } from "@kvorum/transport";
import { startWithConsul } from "./testing/consul-member.ts";

type Member = Awaited<ReturnType<typeof startWithConsul>>;

const create = async ({ ok }: Member, body: object = {}): Promise<string> =>
  (await ok("PUT session/create", { body: { LockDelay: "0s", ...body } })).json.ID;
const acquire = async ({ ok }: Member, key: string, session: string): Promise<boolean> =>
  (await ok(`PUT kv/${key}?acquire=${session}`, { body: "held" })).json;
/** Has the same effect as the lease's expiry. */
async function revoke({ url }: Member, lease: bigint): Promise<void> {
  const request = { method: "POST", body: JSON.stringify({ ID: String(lease) }) };
  assert.equal((await fetch(`${url}/v3/lease/revoke`, request)).status, 200);
}
const leaseOf = async ({ etcd }: Member, session: string): Promise<bigint> =>
  (await etcd.entry(`kvorum/consul/sessions/${session}`))!.lease!;

test("a session lasts twice its TTL, and its expiry wakes the waiters and starts the lock delay", async (t) => {
  const member = await startWithConsul(t);
  const { blocked, etcd, ok, send } = member;
  const releasing = await create(member, { TTL: "1h", LockDelay: "45s" });
  const deleting = await create(member, { TTL: "1h", Behavior: "delete" });
  const next = await create(member);
  assert.equal((await etcd.timeToLive(await leaseOf(member, releasing)))?.ttlSeconds, 7200);
  assert.deepEqual(
    [await acquire(member, "a", releasing), await acquire(member, "b", deleting)],
    [true, true],
  );
  const { index } = await ok("GET kv/?recurse");
  const waiting = [send(`GET kv/a?index=${index}`), send(`GET kv/b?index=${index}`)] as const;
  await blocked(2);
  for (const session of [releasing, deleting]) await revoke(member, await leaseOf(member, session));
  const [released] = (await waiting[0]).json;
  assert.deepEqual(
    [released.Session, released.LockIndex, released.Value],
    [undefined, 1, btoa("held")],
  );
  assert.equal((await waiting[1]).status, 404);
  assert.equal((await send(`PUT session/renew/${releasing}`)).status, 404);
  assert.deepEqual(
    [await acquire(member, "a", next), await acquire(member, "b", next)],
    [false, true],
  );
  const delay = (await etcd.entry("kvorum/consul/lock-delays/consul/a"))!.lease!;
  assert.equal((await etcd.timeToLive(delay))?.ttlSeconds, 45);
  await revoke(member, delay);
  assert.equal(await acquire(member, "a", next), true);
  await ok(`PUT session/destroy/${next}`);
  assert.equal(await etcd.count({ prefix: "kvorum/consul/" }), 0);
});

test("a member releases the locks of a session that expired before the member started", async (t) => {
  const [plainFlags, consulFlags] = await clusterFlags(3).then(
    (all) => [all.slice(0, 2), all[2]!] as const,
  );
  const [plain] = await Promise.all(plainFlags.map((flags) => startTestMember(t, { flags })));
  const header = Buffer.from(
    '\xffkvorum-consul-kv/1 {"flags":"7","lockIndex":3,"session":"s1"}\nv',
    "latin1",
  );
  await plain!.etcd.bytes().put("consul/a", header);
  await plain!.etcd.put(
    "kvorum/consul/locks/s1/consul/a",
    '{"behavior":"release","lockDelayMs":0}',
  );
  const { ok } = await startWithConsul(t, consulFlags);
  await until(async () => (await plain!.etcd.count({ prefix: "kvorum/consul/" })) === 0);
  const [{ Flags, LockIndex, Session, Value }] = (await ok("GET kv/a")).json;
  assert.deepEqual([Flags, LockIndex, Session, Value], [7, 3, undefined, btoa("v")]);
});

test("a lock has one holder across members, and survives the loss of the member that granted it", async (t) => {
  const members = await Promise.all(
    (await clusterFlags(3)).map((flags) => startWithConsul(t, flags)),
  );
  const [first, second] = members as [Member, Member, Member];
  await first.etcd.put("consul/count", "0");
  await Promise.all(
    [...members, ...members].map(async (member) => {
      const session = await create(member, { TTL: "1h" });
      for (let round = 0; round < 5; round++) {
        await until(() => acquire(member, "lock", session));
        const count = Number((await member.ok("GET kv/count?raw")).text);
        await member.ok("PUT kv/count", { body: String(count + 1) });
        assert.equal((await member.ok(`PUT kv/lock?release=${session}`)).json, true);
      }
    }),
  );
  assert.equal(await first.etcd.get("consul/count"), "30");

  const [holder, waiter] = [await create(first, { TTL: "1h" }), await create(second)];
  await acquire(first, "lock", holder);
  await first.server.stop();
  await until(async () => (await second.send(`PUT session/renew/${holder}`)).status === 200);
  assert.equal(await acquire(second, "lock", waiter), false);
  await second.ok(`PUT session/destroy/${holder}`);
  assert.equal(await acquire(second, "lock", waiter), true);
});

test("a member releases the lock of a destroyed session only once", async (t) => {
  const member = await startWithConsul(t);
  const countLeases = async () => (await member.etcd.client.unary(lease.leases, {})).leases.length;
  const destroy = async (key: string): Promise<void> => {
    const session = await create(member, { TTL: "1h", LockDelay: "60s" });
    await acquire(member, key, session);
    await member.ok(`PUT session/destroy/${session}`);
  };
  const before = await countLeases();
  await Promise.all(
    Array.from({ length: 16 }, async (_, client) => {
      for (let at = 0; at < 5; at++) await destroy(`${client}/${at}`);
    }),
  );
  // Each attempt to release a lock grants a lease for its delay.
  assert.equal((await countLeases()) - before, 16 * 5);
});

test("concurrent plain writes of one key all succeed, and never drop a lock", async (t) => {
  const member = await startWithConsul(t);
  const session = await create(member);
  const writes = Array.from({ length: 200 }, (_, at) =>
    at === 100 ? acquire(member, "a", session) : member.ok("PUT kv/a", { body: String(at) }),
  );
  assert.equal((await Promise.all(writes))[100], true);
  assert.equal((await member.ok("GET kv/a")).json[0].Session, session);
});

test("any value keeps its bytes, and flags keep their 64 bits", async (t) => {
  const member = await startWithConsul(t);
  const { etcd, ok } = member;
  await ok("PUT kv/a?flags=18446744073709551615", { body: "v" });
  assert.match((await ok("GET kv/a?pretty")).text, /"Flags": 18446744073709551615,/);
  const withHeader = (await etcd.bytes().get("consul/a"))!;
  await ok("PUT kv/b", { body: withHeader });
  const [{ Flags, Value }] = (await ok("GET kv/b")).json;
  assert.deepEqual([Flags, Value], [0, Buffer.from(withHeader).toString("base64")]);
  await ok("PUT kv/a", { body: "plain" });
  assert.equal(await etcd.get("consul/a"), "plain");

  // A copy of a locked value is not a lock, because no member would release it.
  await acquire(member, "a", await create(member));
  await etcd.bytes().put("consul/copy", (await etcd.bytes().get("consul/a"))!);
  assert.equal(await acquire(member, "copy", await create(member)), true);
});

test("a transaction can replace a tree with 100 keys in one revision", async (t) => {
  const { etcd, ok } = await startWithConsul(t);
  for (const key of ["t/0", "t/5old", "t/z", "u"]) await etcd.put(`consul/${key}`, "old");
  const sets = Array.from({ length: 100 }, (_, at) => ({
    KV: { Verb: "set", Key: `t/${at}`, Value: btoa("new") },
  }));
  await ok("PUT txn", { body: [{ KV: { Verb: "delete-tree", Key: "t/" } }, ...sets] });
  const entries = await etcd.getAll({ prefix: "consul/t/" });
  assert.deepEqual(
    [entries.length, new Set(entries.map(({ revision }) => revision)).size],
    [100, 1],
  );
  assert.equal(await etcd.get("consul/u"), "old");
});

test("destroying a session removes its key, its lease and its lock, with or without a TTL", async (t) => {
  const member = await startWithConsul(t);
  const { etcd, ok } = member;
  for (const body of [{ TTL: "1h" }, {}]) {
    const session = await create(member, body);
    assert.equal(await acquire(member, "a", session), true);
    await ok(`PUT session/destroy/${session}`);
    assert.equal(await etcd.count({ prefix: "kvorum/consul/" }), 0);
    assert.deepEqual(await etcd.leases(), []);
    assert.equal((await ok("GET kv/a")).json[0].Session, undefined);
  }
});

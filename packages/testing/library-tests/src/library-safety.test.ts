/** Misuse, bad data and failures in the client library. Each `@ts-expect-error` tests a compile error. */

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { once } from "node:events";
import { test } from "node:test";
import { freePorts } from "@kvorum/base/testing";
import {
  type ClientError,
  type Codec,
  Election,
  Etcd,
  LiveMap,
  LiveValue,
  Mutex,
  Queue,
  ServiceRegistry,
} from "@kvorum/library";
import { startEtcd } from "@kvorum/test-server";

function scenario(
  title: string,
  run: (etcd: Etcd, server: Awaited<ReturnType<typeof startEtcd>>) => Promise<void>,
): void {
  test(title, async () => {
    await using server = await startEtcd();
    await run(server.client({ timeoutMs: 60_000 }), server);
  });
}
const typeError = (message: RegExp) => ({ name: "TypeError", message });
/** Gets a mistake past the compiler, as a JavaScript caller would. */
const bad = (options: unknown) => options as never;
const json = (value: unknown): unknown => JSON.parse(JSON.stringify(value));

scenario("misspelled transactions neither compile nor run", async (etcd) => {
  const writes = [{ put: "k", value: "v" }];
  const ifs = [{ key: "k", exists: true }];
  // biome-ignore lint/suspicious/noThenProperty: the mistake under test
  const withThen = { if: ifs, then: writes };
  // @ts-expect-error
  await assert.rejects(etcd.transaction(withThen), typeError(/"do"/));
  // @ts-expect-error
  await assert.rejects(etcd.transaction({ compare: ifs, do: writes }), typeError(/"if"/));
  const withOp = { if: [{ key: "k", value: "v", op: ">" }] };
  // @ts-expect-error
  await assert.rejects(etcd.transaction(withOp), typeError(/"is"/));
  assert.equal(await etcd.count({}), 0);
});

scenario(
  "unknown options that would change a call's behavior are rejected; others warn once",
  async (etcd, server) => {
    for (const [call, message] of [
      [() => etcd.put("k", "v", bad({ ttl: 1 })), /"ttlSeconds"/],
      [() => etcd.put("k", "v", bad(60)), /must be an object/],
      [() => etcd.watch("p/", bad({ prefix: true })), /\{ prefix: "p\/" \}/],
      [() => new Etcd(bad({ hosts: server.url })), /"endpoints"/],
      [() => new Etcd({ endpoints: server.url, tls: { ca: "certs/ca.pem" } }), /PEM/],
      [() => etcd.delete("p/", bad({ recursive: true })), /deleteAll/],
      [() => etcd.list({}, bad({ sort: { by: "key", order: "desc" } })), /"descending"/],
      [() => etcd.watch("k", bad({ only: "PUT" })), /"put"/],
      [() => etcd.json().put("k", { users: new Map([["ann", 1]]) }), /Map/],
      [() => etcd.auth.grantPermission("r", bad("rw"), "k"), /"read and write"/],
      [() => etcd.auth.addUser("u", bad(undefined)), /password/],
      [() => new Mutex(etcd, "m").acquire(bad({ ttl: 1 })), /"ttlSeconds"/],
      [() => etcd.raw.kv.range(bad({ range_end: "z" })), /rangeEnd/],
      [() => server.partition(bad("default")), /array/],
    ] as const) {
      await assert.rejects(async () => await call(), typeError(message));
    }
    const warnings: string[] = [];
    const onWarning = ({ message }: Error) => void warnings.push(message);
    process.on("warning", onWarning);
    for (const _ of [1, 2]) await etcd.get("k", bad({ label: "x" }));
    process.off("warning", onWarning);
    assert.deepEqual(warnings, ['get(): unknown option "label"']);
  },
);

scenario(
  "a condition checks all of its fields, and a lock's condition works in any namespace",
  async (etcd) => {
    await etcd.put("k", "v");
    const wrong = await etcd.transaction({ if: [{ key: "k", exists: true, value: "WRONG" }] });
    assert.equal(wrong.succeeded, false);
    const lock = await new Mutex(etcd.namespace("b/"), "m").acquire();
    const isFenced = async () =>
      (await etcd.namespace("a/").transaction({ if: [lock.condition] })).succeeded;
    assert.equal(await isFenced(), true);
    await lock.release();
    assert.equal(await isFenced(), false);
    await etcd.json<number>().update("n", async (n) => (n ?? 0) + 1);
    assert.equal(await etcd.get("n"), "1");
  },
);

scenario("LiveValue and LiveMap keep the last valid value and miss no writes", async (etcd) => {
  const keys: unknown[] = [];
  const options = { onUnreadable: ({ key }: { key?: string }) => void keys.push(key) };
  const key = "services/api/1";
  await etcd.put(key, '{"address":"a:1"}');
  const value = await LiveValue.open(etcd.json(), key, options);
  const map = await LiveMap.open(etcd.json(), {}, options);
  const followed = await new ServiceRegistry(etcd).follow("api", options);
  await etcd.put(key, "{oops");
  while (keys.length < 3) await etcd.get(key);
  assert.deepEqual(new Set(keys), new Set([key, "api/1"]));
  for (const kept of [value.current, map.get(key)?.value, followed.get("api/1")?.value]) {
    assert.deepEqual(kept, { address: "a:1" });
  }
  await etcd.put(key, "2");
  while (value.error !== null) await etcd.get(key);
  assert.equal((await value.changes().next()).value, 2);
});

scenario("a failing job backs off, then becomes a dead letter", async (etcd, server) => {
  const queue = new Queue(etcd, "q", { maxAttempts: 2, retryDelaySeconds: 100 });
  // An item in the format of release 0.1.0.
  const id = "00000-0000000000000001-released";
  await etcd.put(`q/items/${id}`, "bad");
  await queue.push("good");
  const items = queue.take({ ttlSeconds: 3_600 });
  const next = async () => (await items.next()).value!;
  const first = await next();
  assert.deepEqual([await first.nack({ error: "no" }), await first.ack()], ["retry", false]);
  const good = await next();
  assert.deepEqual([good.value, await good.ack()], ["good", true]);
  await server.advance(110_000);
  assert.equal(await (await next()).nack(), "dead");
  assert.deepEqual(json(await queue.deadLetters()), [
    { id, value: "bad", attempts: 2, lastError: "no" },
  ]);
  assert.equal(await queue.retryDeadLetter(id), true);
  for (let attempt = 1; attempt <= 2; attempt++) await (await next()).nack({ delaySeconds: 0 });
  await queue.push("last");
  await (await next()).ack();
  assert.deepEqual([await queue.deleteDeadLetter(id), await etcd.count({})], [true, 0]);
  await items.return();
});

scenario("an abandoned job stops blocking the queue", async (etcd) => {
  const queue = new Queue(etcd, "q", { retryDelaySeconds: 60 });
  for (const job of ["bad", "good"]) await queue.push(job);
  const seen: string[] = [];
  while (seen.length < 4) {
    for await (const { value } of queue.take()) if (seen.push(value) > 0) break;
  }
  assert.deepEqual(seen, ["bad", "bad", "bad", "good"]);
});

scenario("observe() reports that there is no leader", async (etcd) => {
  const election = new Election(etcd, "e");
  const leaders = election.observe({ includeNoLeader: true });
  assert.equal((await leaders.next()).value, null);
  const leadership = await election.campaign("me");
  assert.equal((await leaders.next()).value?.value, "me");
  await leadership.release();
  assert.equal((await leaders.next()).value, null);
});

test("a timeout shows the address and the system error", async () => {
  const address = `127.0.0.1:${(await freePorts(1))[0]}`;
  const down = new AbortController();
  using etcd = new Etcd({
    endpoints: address,
    onConnectionChange: ({ state }) => down.abort(state),
  });
  etcd.get("k").catch(() => undefined);
  await once(down.signal, "abort");
  assert.equal(down.signal.reason, "disconnected");
  await assert.rejects(etcd.get("k", { timeoutMs: 10 }), (error: ClientError) => {
    assert.deepEqual(
      [error.message, error.code],
      ["context deadline exceeded", "ContextDeadlineExceeded"],
    );
    for (const text of [String(error), error.stack!, String(error.cause)]) {
      assert.ok(text.includes(`ECONNREFUSED ${address}`), text);
    }
    return true;
  });
});

scenario("TTLs, lease inspection, raw RPCs and serializable results", async (etcd, server) => {
  await etcd.put("k", "v", { ttlSeconds: 30 });
  const leases = await etcd.listLeases({ keys: true });
  assert.deepEqual([leases[0]?.ttlSeconds, leases[0]?.keys], [30, ["k"]]);
  await etcd.raw.kv.put({ key: "k", value: "w", ignoreLease: true });
  const entry = { ...(await etcd.entry("k"))! };
  assert.deepEqual([entry.key, entry.value, entry.lease], ["k", "w", leases[0]!.id]);
  const results = [
    leases,
    await etcd.leases(),
    await etcd.cluster.members(),
    await etcd.maintenance.status(),
  ];
  assert.match(JSON.stringify(results), new RegExp(`"${entry.lease!.toString(16)}"`));
  await server.advance(40_000);
  assert.deepEqual([await etcd.get("k"), await etcd.timeToLive(entry.lease!)], [null, null]);
  await assert.rejects(
    server.client({ maxRequestBytes: 10 }).put("k", "x".repeat(20)),
    /larger than max/,
  );
});

scenario("results with IDs remain plain data that can be cloned and compared", async (etcd) => {
  const member = (await etcd.cluster.members())[0]!;
  const { id, name, peerUrls, clientUrls, isLearner } = member;
  assert.equal(typeof id, "bigint");
  for (const copy of [member, { ...member }, structuredClone(member)]) {
    assert.deepEqual(copy, { id, name, peerUrls, clientUrls, isLearner });
  }
  assert.deepEqual(json({ ...member, id: id.toString(16) }), json(member));
});

scenario("json() rejects only values whose content would be lost", async (etcd) => {
  const store = etcd.json();
  const kept = { map: new Map(), set: new Set(), none: null, omitted: undefined };
  const convertible = Object.assign(new Set([1]), { toJSON: () => [1] });
  await store.put("k", { ...kept, convertible });
  for (const lost of [NaN, -Infinity, new Map([[1, 2]]), new Set([1]), Promise.resolve(1)]) {
    await assert.rejects(store.put("k", { list: [{ lost }] }), typeError(/property "lost"/));
  }
  assert.deepEqual(await store.get("k"), { map: {}, set: {}, none: null, convertible: [1] });
});

scenario("raw server streams deliver a range and a snapshot", async (etcd) => {
  for (const key of ["a", "b", "c"]) await etcd.put(key, "v");
  const keys: string[] = [];
  for await (const { rangeResponse } of etcd.raw.kv.rangeStream({ key: "a", rangeEnd: "c" })) {
    keys.push(...rangeResponse!.kvs.map(({ key }) => Buffer.from(key).toString()));
  }
  assert.deepEqual(keys, ["a", "b"]);
  const future = etcd.raw.kv.rangeStream({ key: "a", revision: 1_000 });
  await assert.rejects(future.next(), /required revision is a future revision/);

  const blobs: Uint8Array[] = [];
  for await (const { blob } of etcd.raw.maintenance.snapshot()) blobs.push(blob);
  const snapshot = Buffer.concat(blobs);
  const checksum = createHash("sha256").update(snapshot.subarray(0, -32)).digest();
  assert.deepEqual(snapshot.subarray(-32), checksum);
});

scenario(
  "a raw watch stream validates requests and ignores the namespace",
  async (etcd, server) => {
    const stream = await server.client({ namespace: "a/" }).raw.watch();
    assert.throws(() => stream.send({ create_request: {} } as never), typeError(/createRequest/));
    stream.send({ createRequest: { key: "k" } });
    const responses = stream[Symbol.asyncIterator]();
    const { created, watchId } = (await responses.next()).value;
    assert.equal(created, true);
    await etcd.put("k", "v");
    assert.match(JSON.stringify((await responses.next()).value), /"key":"aw==".*"value":"dg=="/);
    stream.send({ cancelRequest: { watchId } });
    assert.equal((await responses.next()).value.canceled, true);
    stream.cancel();
    await assert.rejects(responses.next(), { code: "ContextCanceled" });
  },
);

scenario("a raw keep-alive stream responds after a half-close, then finishes", async ({ raw }) => {
  const { ID } = await raw.lease.grant({ TTL: 600 });
  const stream = await raw.lease.keepAlive();
  stream.send({ ID });
  stream.halfClose();
  const renewals: unknown[] = [];
  for await (const response of stream) renewals.push([response.ID, response.TTL]);
  assert.deepEqual(renewals, [[ID, 600]]);
});

scenario(
  "permissionsOf() in a namespace returns only the ranges inside the namespace",
  async (etcd, server) => {
    const { auth } = server.client({ namespace: "m/", timeoutMs: 60_000 });
    const cases = [
      ["m/k", "k"],
      [{ prefix: "m/p/" }, { prefix: "p/" }],
      [
        { from: "m/a", to: "m/c" },
        { from: "a", to: "c" },
      ],
      [{ from: "a", to: "m/c" }, { to: "c" }],
      [{ from: "m/x", to: "z" }, { from: "x" }],
      [{ from: "m/x" }, { from: "x" }],
      [{ prefix: "m/" }, {}],
      [{}, {}],
      ["other", null],
      [{ prefix: "n/" }, null],
      [{ from: "a", to: "m/" }, null],
      [{ from: "m0" }, null],
    ] as const;
    for (const [index, [granted, key]] of cases.entries()) {
      const role = `r${index}`;
      await auth.addRole(role);
      await etcd.auth.grantPermission(role, "read", granted);
      const expected = key === null ? [] : [{ access: "read", key }];
      assert.deepEqual(await auth.permissionsOf(role), expected, JSON.stringify(granted));
    }

    await auth.addRole("own");
    for (const selection of ["k", { prefix: "p/" }, { from: "x" }, { to: "c" }, {}]) {
      await auth.grantPermission("own", "write", selection);
      const permissions = await auth.permissionsOf("own");
      assert.deepEqual(permissions, [{ access: "write", key: selection }]);
      await auth.revokePermission("own", permissions[0]!.key);
      assert.deepEqual(await etcd.auth.permissionsOf("own"), []);
    }
  },
);

scenario("permissions, endpoint lists and credentials in URLs", async ({ auth }, { url }) => {
  await auth.addRole("r");
  await auth.grantPermission("r", "write", { prefix: "p/" });
  assert.deepEqual(await auth.permissionsOf("r"), [{ access: "write", key: { prefix: "p/" } }]);
  await auth.grantPermission("r", "readwrite", { prefix: "p/" });
  assert.equal((await auth.permissionsOf("r"))[0]!.access, "read and write");
  await auth.revokePermission("r", { prefix: "p/" });
  assert.deepEqual(await auth.permissionsOf("r"), []);
  await auth.addUser("root", "p@ss");
  await auth.grantRole("root", "root");
  await auth.enable();
  using root = new Etcd(`${url.replace("//", "//root:p%40ss@")}, ${url}`);
  assert.deepEqual([await root.auth.users(), root.client.endpoints.length], [["root"], 2]);
});

scenario("reset() clears v2 keys, including hidden ones", async (_, server) => {
  const urls = ["a/b", "_hidden"].map((key) => `${server.url}/v2/keys/${key}`);
  for (const url of urls)
    assert.equal((await fetch(`${url}?value=1`, { method: "PUT" })).status, 201);
  await server.reset();
  for (const url of urls) assert.equal((await fetch(url)).status, 404);
});

scenario("an undefined bound never widens a delete or a permission", async (etcd) => {
  await etcd.put("a", "1");
  await etcd.auth.addRole("app");
  for (const range of [{ from: undefined }, { to: undefined }, { from: "a", to: undefined }].map(
    bad,
  )) {
    const isUndefined = typeError(/is undefined/);
    await assert.rejects(etcd.deleteAll(range), isUndefined);
    await assert.rejects(etcd.transaction({ else: [{ delete: range }] }), isUndefined);
    await assert.rejects(etcd.auth.grantPermission("app", "write", range), isUndefined);
    assert.equal(await etcd.count(range), 1);
  }
  await assert.rejects(etcd.deleteAll(bad({ prefix: undefined })), TypeError);
  await assert.rejects(etcd.deleteAll({}, bad({ namespace: "x/" })), typeError(/namespace\(\)/));
  await assert.rejects(etcd.deleteAll({}, bad({ from: "x" })), typeError(/range first/));
  await assert.rejects(etcd.transaction(bad({ do: [{ delete: {}, from: "x" }] })), TypeError);
  assert.equal(await etcd.get("a"), "1");
});

scenario(
  "a callback that modifies its argument or returns nothing loses no write silently",
  async (etcd) => {
    const objects = etcd.json<{ n: number }>();
    await objects.put("k", { n: 1 });
    const isDropped = typeError(/did not return it/);
    await assert.rejects(
      etcd.bytes().update("k", (bytes) => void bytes!.fill(0)),
      isDropped,
    );
    await assert.rejects(
      objects.update("k", (stock) => void stock!.n--),
      isDropped,
    );
    assert.deepEqual(await objects.update("k", () => undefined), { n: 1 });
    assert.equal((await etcd.bytes().update("k", () => undefined))?.length, 7);

    const reused = { n: 0 };
    await objects.atomically((view) => {
      for (reused.n of [1, 2]) void view.put(`item${reused.n}`, reused);
    });
    assert.deepEqual(await objects.get("item1"), { n: 1 });
    await assert.rejects(
      objects.atomically((view) => void view.put("k", { n: Number.NaN })),
      TypeError,
    );
    const queue = new Queue(objects, "jobs");
    const pushed = queue.push(reused);
    reused.n = 3;
    await pushed;
    assert.deepEqual((await objects.getAll({ prefix: "jobs/" }))[0]?.value, { n: 2 });
  },
);

scenario("an option in a neighboring object is reported", async (etcd, server) => {
  const registry = new ServiceRegistry(etcd);
  for (const misplaced of [{ ttlSeconds: 5 }, { checks: [] }]) {
    await assert.rejects(registry.register("api", { address: "a:1", ...misplaced }), TypeError);
  }
  assert.throws(
    () => Reflect.construct(ServiceRegistry, [etcd, "p/", { ttlSeconds: 5 }]),
    TypeError,
  );
  assert.throws(() => new Queue(etcd, "jobs", bad({ priority: 1 })), typeError(/push\(\)/));
  const writes = [{ put: "k", value: "v" }];
  await assert.rejects(
    etcd.transaction(bad({ do: writes, lease: 1n })),
    typeError(/each operation/),
  );
  await assert.rejects(etcd.transaction(bad({ do: writes, key: "k", exists: false })), TypeError);
  assert.equal(await etcd.count({}), 0);

  const absent = { signal: null, ttlSeconds: null, timeoutMs: undefined };
  const { key } = await registry.register("api", { address: "a:1" }, bad({ ...absent, id: null }));
  assert.match(key, /^api\/[0-9a-f-]{36}$/);
  await (await new Mutex(etcd, "lock").acquire(bad({ ...absent, lease: null }))).release();
  let callsCount = 0;
  await server.client(bad({ onCall: () => ++callsCount })).put("k", "v");
  assert.equal(callsCount, 1);
});

scenario("a custom codec need not be able to decode what it has encoded", async (etcd) => {
  const encode = (value: unknown) => Buffer.from(JSON.stringify(value));
  const user = { name: "ann", email: "ann@example.com" };
  for (const decode of [() => ({ name: "ann" }), () => assert.fail("no key"), () => undefined]) {
    await etcd.values<unknown>({ encode, decode }).atomically(async (view) => {
      await view.put("a", 1n);
      await view.put("a", user);
      await view.put("b", await view.get("a"));
    });
    assert.deepEqual([await etcd.json().get("a"), await etcd.json().get("b")], [user, user]);
  }
  assert.equal(
    (await etcd.values({ encode, decode: () => undefined }).entry("a"))!.value,
    undefined,
  );
});

scenario("update() ignores differences that would not be stored", async (etcd) => {
  await etcd.put("k", "text");
  let now = 0;
  const store = etcd.values({
    encode: ({ text }) => Buffer.from(text),
    decode: (bytes) => ({ text: Buffer.from(bytes).toString(), readAt: now, uses: 0 }),
  } as Codec<{ text: string; readAt: number; uses: number }>);
  assert.equal((await store.update("k", () => void now++))?.text, "text");
  assert.equal((await store.update("k", (value) => void value!.uses++))?.text, "text");
});

scenario("a read returns the stored value, and never the caller's object", async (etcd) => {
  const encode = (value: unknown) => Buffer.from(JSON.stringify(value));
  const decoders = [() => ({}), () => assert.fail("no key")];
  for (const store of [etcd.json(), ...decoders.map((decode) => etcd.values({ encode, decode }))]) {
    const initial = { tags: [] };
    await store.atomically(async (view) => {
      await view.put("k", initial);
      ((await view.get("k")) as { tags: string[] }).tags.push("changed");
      assert.deepEqual([initial, await view.get("k")], [{ tags: [] }, { tags: [] }]);
    });
  }
});

test("reset() resolves once the catalog has a checker again", async () => {
  await using cluster = await startEtcd({ flags: { "enable-catalog": true } });
  const client = cluster.client();
  for (let round = 0; round < 3; round++) {
    await cluster.reset();
    assert.equal(await client.count({ prefix: "kvorum/catalog/checkers/" }), 1);
  }
});

scenario("a revocation adds no earlier change to a new watch, and hides none", async (etcd) => {
  for (const last of ["put", "delete", "leased put"]) {
    const lease = await etcd.lease(60);
    await etcd.put("k", "old", last === "leased put" ? { lease } : {});
    if (last === "delete") await etcd.delete("k");
    const watch = etcd.watch("k");
    await lease.release();
    const { revision } = await etcd.put("k", "new");
    for await (const change of watch) {
      assert.equal(change.revision, last === "leased put" ? revision - 1 : revision, last);
      break;
    }
  }
});

/**
 * Tests the client library's keys, values, transactions, watches and leases against a real member.
 */

import assert from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, createServer, type Socket } from "node:net";
import { after, before, beforeEach, test } from "node:test";
import {
  type Change,
  ClientError,
  CompactedError,
  Election,
  Etcd,
  Mutex,
  ValueError,
} from "@kvorum/library";
import { startEtcd, type TestEtcd } from "@kvorum/test-server";

let server: TestEtcd;
let etcd: Etcd;

before(async () => {
  server = await startEtcd();
  etcd = server.client();
});
beforeEach(() => server.reset());
after(() => server.stop());

async function take<Item>(items: AsyncIterable<Item>, count: number): Promise<Item[]> {
  const taken: Item[] = [];
  for await (const item of items) {
    taken.push(item);
    if (taken.length === count) break;
  }
  return taken;
}

test("put(), get(), entry() and delete()", async () => {
  assert.equal(await etcd.get("greeting"), null);
  const { revision } = await etcd.put("greeting", "hello");
  assert.equal(await etcd.get("greeting"), "hello");
  await etcd.put("greeting", "hello again");
  const entry = (await etcd.entry("greeting"))!;
  assert.equal(entry.createRevision, revision);
  assert.equal(entry.revision, revision + 1);
  assert.equal(entry.version, 2);
  assert.equal(await etcd.get("greeting", { revision }), "hello");
  assert.equal(await etcd.delete("greeting"), true);
  assert.equal(await etcd.delete("greeting"), false);
});

test("ranges: all, prefix, bounds, sorted, limited, counted, scanned", async () => {
  for (const key of ["a", "b/1", "b/2", "b/3", "c"]) await etcd.put(key, key.toUpperCase());
  const keys = async (range: Parameters<Etcd["getAll"]>[0], options = {}) =>
    (await etcd.getAll(range, options)).map(({ key }) => key);
  assert.deepEqual(await keys({}), ["a", "b/1", "b/2", "b/3", "c"]);
  assert.deepEqual(await keys({ prefix: "b/" }), ["b/1", "b/2", "b/3"]);
  assert.deepEqual(await keys({ from: "b/2" }), ["b/2", "b/3", "c"]);
  assert.deepEqual(await keys({ from: "b/2", to: "c" }), ["b/2", "b/3"]);
  assert.deepEqual(await keys({}, { sort: { by: "value", order: "descending" }, limit: 2 }), [
    "c",
    "b/3",
  ]);
  const { count, more } = await etcd.list({ prefix: "b/" }, { limit: 1 });
  assert.deepEqual({ count, more }, { count: 3, more: true });
  assert.equal(await etcd.count({ prefix: "b" }), 3);
  const scanned: string[] = [];
  for await (const { key } of etcd.scan({}, { pageSize: 2 })) {
    scanned.push(key);
    // All pages are read at the same revision, so the scan does not see this delete.
    await etcd.delete("c");
  }
  assert.deepEqual(scanned, ["a", "b/1", "b/2", "b/3", "c"]);
  assert.equal(await etcd.deleteAll({ prefix: "b/" }), 3);
});

test("a namespace hides its prefix and cannot affect keys outside it", async () => {
  const app = etcd.namespace("app/");
  await app.put("users", "3");
  await etcd.put("zebra", "outside");
  assert.equal(await etcd.get("app/users"), "3");
  assert.deepEqual(
    (await app.getAll({})).map(({ key }) => key),
    ["users"],
  );
  assert.equal(await app.deleteAll({ from: "a" }), 1);
  assert.equal(await etcd.get("zebra"), "outside");
});

test("JSON and byte values round-trip, and invalid values are rejected", async () => {
  const configs = etcd.json<{ retries: number }>();
  await configs.put("config", { retries: 3 });
  assert.equal((await configs.get("config"))?.retries, 3);
  await etcd.bytes().put("raw", new Uint8Array([0xff, 0]));
  assert.deepEqual(await etcd.bytes().get("raw"), new Uint8Array([0xff, 0]));
  await assert.rejects(etcd.get("raw"), ValueError);
  // A value that is not valid UTF-8 does not fail the whole range.
  assert.deepEqual(
    (await etcd.getAll({})).map(({ key }) => key),
    ["config", "raw"],
  );
  await assert.rejects(etcd.put("n", 1 as never), TypeError);
  await assert.rejects(etcd.put("", "x"), TypeError);
  await assert.rejects(etcd.getAll("config" as never), TypeError);
  await assert.rejects(configs.put("f", (() => {}) as never), TypeError);
});

test("atomically() reads several keys at one revision and loses no updates", async () => {
  const accounts = etcd.json<number>();
  await accounts.put("ann", 100);
  await accounts.put("bob", 0);
  const pay = () =>
    accounts.atomically(async (view) => {
      const [ann, bob] = [(await view.get("ann"))!, (await view.get("bob"))!];
      assert.equal(ann + bob, 100);
      await view.put("ann", ann - 1);
      await view.put("bob", bob + 1);
      assert.equal(await view.get("ann"), ann - 1);
      return ann;
    });
  const before = await Promise.all(Array.from({ length: 20 }, pay));
  assert.equal(new Set(before).size, 20);
  assert.equal(await accounts.get("bob"), 20);
  const lease = await etcd.lease(30);
  await accounts.put("cid", 1, { lease });
  await accounts.atomically(async (view) => {
    await view.put("cid", ((await view.get("cid")) ?? 0) + 1);
    view.delete("ann");
    assert.equal(await view.get("ann"), null);
  });
  assert.equal((await accounts.entry("cid"))?.lease, lease.id);
  assert.equal(await accounts.get("ann"), null);
  await lease.release();
  await assert.rejects(
    accounts.atomically(() => Promise.reject(new Error("mine"))),
    /mine/,
  );
});

test("create(), replace() and update() lose no updates under concurrent writes", async () => {
  const first = (await etcd.create("k", "1"))!;
  assert.equal(await etcd.create("k", "2"), null);
  assert.notEqual(await etcd.replace("k", "3", { revision: first.revision }), null);
  assert.equal(await etcd.replace("k", "4", { revision: first.revision }), null);
  const counts = etcd.json<number>();
  await Promise.all(
    Array.from({ length: 20 }, () => counts.update("count", (now) => (now ?? 0) + 1)),
  );
  assert.equal(await counts.get("count"), 20);
  assert.equal(await counts.update("count", () => undefined), 20);
  assert.equal(await counts.update("count", () => null), null);
  assert.equal(await counts.get("count"), null);
});

test("transaction() runs one branch, supports nesting and returns typed results", async () => {
  const claim = (owner: string) =>
    etcd.transaction({
      if: [{ key: "lock", exists: false }],
      do: [{ put: "lock", value: owner }, { get: "lock" }],
      else: [{ get: "lock" }],
    });
  const first = await claim("me");
  assert.ok(first.succeeded);
  assert.equal(first.results[1]?.value, "me");
  const second = await claim("you");
  assert.ok(!second.succeeded);
  assert.equal(second.results[0]?.value, "me");
  const outer = await etcd.transaction({
    if: [{ key: "lock", value: "me" }],
    do: [
      {
        transaction: {
          if: [{ key: { prefix: "l" }, version: 5, is: "<" }],
          do: [{ delete: { prefix: "l" }, previous: true }],
        },
      },
    ],
  });
  assert.ok(outer.succeeded);
  const [inner] = outer.results;
  assert.ok(inner.succeeded);
  assert.deepEqual(
    inner.results[0].previous.map(({ value }) => value),
    ["me"],
  );
});

test("watch() delivers each change once, including past changes and previous values", async () => {
  const { revision } = await etcd.put("w/a", "1");
  await etcd.put("w/a", "2");
  await etcd.transaction({ do: [{ put: "w/b", value: "3" }, { delete: "w/a" }] });
  const seen = await take(etcd.watch({ prefix: "w/" }, { from: revision, previous: true }), 4);
  const show = (change: Change) => `${change.type} ${change.key} ${change.previous?.value ?? "-"}`;
  assert.deepEqual(seen.map(show), ["put w/a -", "put w/a 1", "put w/b -", "delete w/a 2"]);
  const [, , both] = await take(etcd.watch({ prefix: "w/" }, { from: revision }).revisions(), 3);
  assert.equal(both!.changes.length, 2);
});

test("a watch resumes where it left off after its member restarts", async () => {
  const changes = take(etcd.watch("w"), 2);
  await etcd.put("other", "");
  while ((await etcd.count({ prefix: "w" })) === 0) await etcd.put("w", "before");
  await server.members[0]!.stop();
  await server.members[0]!.start();
  await etcd.put("w", "after");
  assert.deepEqual(
    (await changes).map((change) => change.type === "put" && change.value),
    ["before", "after"],
  );
});

test("a watch on compacted history fails with the compact revision", async () => {
  const { revision } = await etcd.put("k", "1");
  const last = await etcd.put("k", "2");
  await etcd.maintenance.compact(last.revision);
  await assert.rejects(take(etcd.watch("k", { from: revision }), 1), (error) => {
    assert.ok(error instanceof CompactedError);
    assert.equal(error.compactRevision, last.revision);
    return true;
  });
});

test("a lease keeps its keys until it is lost", async () => {
  await using lease = await etcd.lease(30);
  await etcd.put("alive", "yes", { lease });
  assert.equal((await etcd.entry("alive"))?.lease, lease.id);
  const other = await etcd.lease(30);
  await etcd.revoke(other);
  await other.release();
  await server.advance(60_000);
  assert.equal(await etcd.get("alive"), null);
});

test("calls fail when their signal is aborted or their timeout expires", async () => {
  await assert.rejects(
    etcd.get("k", { signal: AbortSignal.abort() }),
    (error) => error instanceof ClientError && error.code === "ContextCanceled",
  );
  server.members[0]!.pause();
  await assert.rejects(
    etcd.put("k", "v", { timeoutMs: 50 }),
    (error) =>
      error instanceof ClientError &&
      error.code === "ContextDeadlineExceeded" &&
      error.outcome === "may have happened",
  );
  server.members[0]!.resume();
  await etcd.put("k", "v");
});

test("users can access only what their roles permit", async () => {
  const { auth } = etcd;
  await auth.addUser("root", "secret");
  await auth.addRole("root");
  await auth.grantRole("root", "root");
  await auth.addUser("reader", "pass");
  await auth.addRole("read-app");
  await auth.grantPermission("read-app", "read", { prefix: "app/" });
  await auth.grantRole("reader", "read-app");
  await auth.enable();
  try {
    const reader = server.client({ user: "reader", password: "pass" });
    assert.equal(await reader.get("app/x"), null);
    await assert.rejects(
      reader.put("app/x", "1"),
      (error) => error instanceof ClientError && error.code === "PermissionDenied",
    );
  } finally {
    await server.client({ user: "root", password: "secret" }).auth.disable();
  }
});

test("an http:// endpoint uses plaintext when listed with an https:// endpoint", async () => {
  const rejecting = createServer((socket) => socket.destroy()).listen(0, "127.0.0.1");
  await once(rejecting, "listening");
  const other = `https://127.0.0.1:${(rejecting.address() as AddressInfo).port}`;
  using mixed = new Etcd([server.url, other]);
  using withTls = new Etcd({ endpoints: [server.url, other], tls: {} });
  for (const client of [mixed, withTls]) assert.ok((await client.put("k", "v")).revision > 0);
  rejecting.close();
});

test("with the tls option and only http:// endpoints, nothing is sent in plaintext", async () => {
  const listener = createServer().listen(0, "127.0.0.1");
  await once(listener, "listening");
  const url = `http://127.0.0.1:${(listener.address() as AddressInfo).port}`;
  using client = new Etcd({ endpoints: url, user: "root", password: "secret", tls: {} });
  const failed = assert.rejects(client.get("k"));
  const [socket] = (await once(listener, "connection")) as [Socket];
  const [bytes] = (await once(socket, "data")) as [Buffer];
  const handshake = 22;
  assert.equal(bytes[0], handshake);
  client.close();
  socket.destroy();
  await failed;
  listener.close();
});

test("onCall observes lease, recipe, cluster, maintenance and auth calls", async () => {
  const reported = new Set<string>();
  using observed = new Etcd({
    endpoints: server.endpoints,
    onCall: ({ method }) => {
      const name = method.slice(method.lastIndexOf("/") + 1);
      return ({ error }) => void reported.add(error === null ? name : `${name} failed`);
    },
  });
  await new Mutex(observed, "m").run(() => "done");
  await (await new Election(observed, "e").campaign("me")).release();
  await observed.cluster.members();
  await observed.maintenance.status();
  await observed.auth.users();
  await assert.rejects(observed.auth.deleteUser("nobody"));
  const expected = ["LeaseGrant", "Txn", "LeaseRevoke", "MemberList", "Status", "UserList"];
  assert.deepEqual([...reported], [...expected, "UserDelete failed"]);
});

test("snapshot() re-authenticates if the token has expired", async () => {
  await using own = await startEtcd({ flags: { "auth-token-ttl": 5 } });
  const { auth } = own.client();
  await auth.addUser("root", "secret");
  await auth.grantRole("root", "root");
  await auth.enable();
  const root = own.client({ user: "root", password: "secret", timeoutMs: 60_000 });
  await root.put("k", "v");
  await own.advance(60_000);
  let bytes = 0;
  for await (const part of root.maintenance.snapshot()) bytes += part.length;
  assert.ok(bytes > 0);
});

test("a completion hook that throws is called only once", async () => {
  const ends: unknown[] = [];
  const onCall = () => (end: unknown) => {
    ends.push(end);
    throw new Error("no metrics today");
  };
  await assert.rejects(server.client({ onCall }).put("k", "v"), /no metrics today/);
  assert.deepEqual(ends, [{ error: null }]);
});

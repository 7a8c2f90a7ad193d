import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { until } from "@kvorum/base/testing";
import { CatalogView, DEFAULT_LAYOUT, parseDefinition } from "@kvorum/catalog";
import { CatalogWriter, ViewFollower } from "@kvorum/library/catalog";
import type { Extension } from "@kvorum/server/extension";
import { startTestMember } from "@kvorum/testkit/features";
import { catalog } from "./extension.ts";
import { type LayoutFlags, layoutFlags } from "./flags.ts";
import { sharedCatalog } from "./shared-catalog.ts";

const web = { service: "web", id: "a" };

async function startReader(t: TestContext, flags: readonly string[] = []) {
  let follower!: ViewFollower;
  const reader: Extension<LayoutFlags> = {
    name: "reader",
    flags: layoutFlags,
    isEnabled: () => true,
    load: async () => ({
      start(host) {
        follower = sharedCatalog(host);
      },
    }),
  };
  const { etcd } = await startTestMember(t, { extensions: [catalog, reader], flags });
  await until(() => follower.view.isLoaded);
  const sync = async () => follower.reaches((await etcd.put("other", "")).revision, t.signal);
  return { etcd, view: follower.view, sync, writer: new CatalogWriter(etcd, "services/") };
}

test("a transaction that spans both prefixes reaches the view as one change", async (t) => {
  const { view, writer, sync } = await startReader(t);
  const seen: unknown[] = [];
  view.subscribe(({ instances }) =>
    seen.push(instances.map(({ current }) => current && [current.isListed, current.reasons])),
  );
  await writer.register(web, parseDefinition({ address: "10.0.0.7:80" }));
  await writer.drain(web, "upgrade");
  await writer.resume(web);
  assert.equal(await writer.deregister(web), true);
  await sync();
  assert.deepEqual(seen, [[[true, []]], [[false, ["drained: upgrade"]]], [[true, []]], [null]]);
});

test("registering the same definition again writes nothing and keeps a drain", async (t) => {
  const { etcd, writer } = await startReader(t);
  const definition = parseDefinition({ address: "10.0.0.7:80", tags: ["v2"] });
  await writer.register(web, definition);
  await writer.drain(web, "");
  const before = (await etcd.list({})).revision;
  await writer.register(web, definition);
  assert.equal((await etcd.list({})).revision, before);
  assert.equal(await etcd.get("services/web/a"), null);
});

test("extensions share the layout flags, and listings of other frameworks are read", async (t) => {
  const flags = ["--enable-catalog", "--datacenter=eu", "--catalog-read-prefixes=/microservices/"];
  const { etcd, view, sync } = await startReader(t, flags);
  await etcd.put("/microservices/pay/1", '{"endpoints":["grpc://10.0.0.8:9000?isSecure=false"]}');
  await sync();
  assert.equal(view.datacenter("eu")?.services.instance("pay", "1")?.address, "10.0.0.8:9000");
});

test("a definition whose key is not valid UTF-8 does not become an instance", async (t) => {
  const { etcd, sync, view } = await startReader(t);
  for (const id of ["\xff", "a"]) {
    const key = Buffer.from(`kvorum/catalog/services/web/${id}/definition`, "latin1");
    await etcd.put(key, '{"address":"10.0.0.1:1"}');
  }
  await sync();
  assert.deepEqual(
    view.local.instances("web").map(({ id }) => id),
    ["a"],
  );
});

test("an instance that exceeded the memory limit appears after another one is deleted", async (t) => {
  const { etcd } = await startTestMember(t);
  const limits = { scopeBytes: 2000, totalBytes: 2000, folderBytes: 2000, instanceKeys: 4 };
  const view = new CatalogView(DEFAULT_LAYOUT, limits);
  const ids = () => view.local.instances("web").map(({ id }) => id);
  for (const id of ["a", "b"]) await etcd.put(`services/web/${id}`, "a:1");
  const stop = new AbortController();
  const running = new ViewFollower(etcd, view, { reloadIntervalMs: 5 }).run(stop.signal);
  await until(() => view.isLoaded);
  assert.deepEqual([ids(), view.isIncomplete], [["a"], true]);
  await etcd.delete("services/web/a");
  await until(() => ids().includes("b"));
  assert.deepEqual([ids(), view.isIncomplete], [["b"], false]);
  stop.abort();
  await running;
});

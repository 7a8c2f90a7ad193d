import assert from "node:assert/strict";
import { test } from "node:test";
import { utf8ToBytes } from "@kvorum/base";
import { DEFAULT_LAYOUT } from "../model/keys.ts";
import { MAX_DELETED_SERVICES } from "../model/limits.ts";
import { CatalogView } from "./catalog-view.ts";

function loadedView() {
  const view = new CatalogView(DEFAULT_LAYOUT);
  view.finishLoad(new Set(), 10);
  const set = (key: string, value: string | null, revision: number): void => {
    const valueBytes = utf8ToBytes(value ?? "");
    const entry = value === null ? null : { valueBytes, revision, createRevision: 1, lease: null };
    view.apply([{ key, entry }], revision);
  };
  return { view, set };
}

test("a service's revision changes with its instances only, and never decreases", () => {
  const { view, set } = loadedView();
  const revisionOfWeb = () => view.local.revisionOf("web");
  assert.equal(revisionOfWeb(), 10);
  set("services/web/a", "a:1", 20);
  set("services/db/a", "a:1", 30);
  assert.deepEqual([revisionOfWeb(), view.local.revision], [20, 30]);
  set("services/web/late", "a:1", 15);
  assert.equal(revisionOfWeb(), 20);
  set("services/web/a", null, 40);
  set("services/web/late", null, 50);
  assert.deepEqual([revisionOfWeb(), view.local.names()], [50, ["db"]]);
  for (let count = 0; count < MAX_DELETED_SERVICES; count++) {
    set(`services/s${count}/a`, "a:1", 100 + 2 * count);
    set(`services/s${count}/a`, null, 101 + 2 * count);
  }
  assert.equal(revisionOfWeb(), 50);
});

test("an unreadable value removes the instance and is reported until it is replaced", () => {
  const { view, set } = loadedView();
  set("services/web/a", "a:1", 11);
  set("services/web/a", "{", 12);
  assert.deepEqual([view.local.names(), [...view.unreadable.keys()]], [[], ["services/web/a"]]);
  set("services/web/a", null, 13);
  assert.equal(view.unreadable.size, 0);
});

test("loading again reports only the differences", () => {
  const { view, set } = loadedView();
  set("services/web/a", "a:1", 11);
  set("services/web/b", "b:1", 12);
  const changed: unknown[] = [];
  view.subscribe(({ instances }) =>
    changed.push(...instances.map((one) => [one.previous?.id, one.current])),
  );
  set("services/web/a", "a:1", 11);
  view.finishLoad(new Set(["services/web/a"]), 20);
  assert.deepEqual(changed, [["b", null]]);
});

test("a node's checks apply to its instances only while it has an agent", () => {
  const { view, set } = loadedView();
  set("kvorum/catalog/services/web/a/definition", '{"address":"a:1","node":"n1"}', 11);
  const checks = [{ id: "disk", state: "critical", reason: "full" }];
  set("kvorum/catalog/nodes/n1", JSON.stringify({ address: "10.0.0.7", checks }), 12);
  const reasons = () => view.local.instance("web", "a")?.reasons;
  assert.deepEqual(reasons(), ["check disk of node n1 is critical: full"]);
  set("kvorum/catalog/nodes/n1", null, 13);
  assert.deepEqual([reasons(), view.node("n1")?.address], [[], "a"]);
});

test("failover prefers the local data center, then available imports in order", () => {
  const { view, set } = loadedView();
  let revision = 10;
  for (const [name, order] of [
    ["far", 1],
    ["near", 0],
  ]) {
    set(`kvorum/catalog/imports/${name}`, `{"order":${order}}`, ++revision);
    set(`kvorum/catalog/imports/${name}/live`, "", ++revision);
    set(`kvorum/catalog/remote/${name}/web/a`, "a:1", ++revision);
  }
  set("services/web/a", "a:1", ++revision);
  const chosen = [
    "services/web/a",
    "kvorum/catalog/imports/near/live",
    "kvorum/catalog/remote/far/web/a",
  ].map((key) => {
    const name = view.failover("web")[0]?.datacenter;
    set(key, null, ++revision);
    return name;
  });
  assert.deepEqual([chosen, view.failover("web")], [["dc1", "near", "far"], []]);
});

test("an instance holds only the beats of its declared checks, in any order of arrival", () => {
  const { view, set } = loadedView();
  let revision = 10;
  const put = (suffix: string, value: object | null) =>
    set(`kvorum/catalog/services/web/a/${suffix}`, value && JSON.stringify(value), ++revision);
  const declare = (id: string) =>
    put("definition", { address: "a:1", checks: [{ id, type: "ttl", ttlSeconds: 10 }] });
  const instance = () => view.local.instance("web", "a")!;
  const summary = () => [instance().state, ...instance().keys.beats.keys()];
  put("beat/first", { state: "passing" });
  declare("first");
  const before = instance();
  for (let count = 0; count < 100; count++) put(`beat/other${count}`, { state: "warning" });
  assert.equal(instance(), before);
  assert.deepEqual(summary(), ["passing", "first"]);
  declare("other7");
  assert.deepEqual(summary(), ["warning", "other7"]);
  put("beat/other7", null);
  assert.deepEqual(summary(), ["critical"]);
  assert.equal(before.keys.beats.size, 1);
});

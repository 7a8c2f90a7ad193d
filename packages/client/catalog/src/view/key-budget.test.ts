import assert from "node:assert/strict";
import { test } from "node:test";
import { utf8ToBytes } from "@kvorum/base";
import { listingOf, parseDefinition } from "../model/definition.ts";
import { DEFAULT_LAYOUT } from "../model/keys.ts";
import { MAX_KEY_LENGTH, memoryLimits } from "../model/limits.ts";
import { encodeListing } from "../model/listing.ts";
import { catalogWarnings } from "../reports/reports.ts";
import { CatalogView } from "./catalog-view.ts";

const ROOT = "kvorum/catalog/";
const range = (count: number): number[] => Array.from({ length: count }, (_, at) => at);

/** Limits under which 10 small keys fit per service, and 25 in total. */
const SMALL = { scopeBytes: 16_800, totalBytes: 39_500, folderBytes: 16_800, instanceKeys: 4 };

function smallView(limits = SMALL) {
  const view = new CatalogView(DEFAULT_LAYOUT, limits);
  view.finishLoad(new Set(), 1);
  let revision = 1;
  const set = (key: string, value: string | null): void => {
    const valueBytes = utf8ToBytes(value ?? "");
    const entry = { valueBytes, revision: ++revision, createRevision: 1, lease: null };
    view.apply([{ key, entry: value === null ? null : entry }], revision);
  };
  const heldCount = (keys: readonly string[]): number =>
    keys.filter((key) => view.revisionOfKey(key) !== 0).length;
  return { view, set, heldCount };
}

test("a flood of any kind of key is bounded, and leaves other services alone", () => {
  for (const [pattern, value] of [
    [`${ROOT}services/web/a/beat/#`, '{"state":"passing"}'],
    [`${ROOT}services/web/#/beat/ttl`, '{"state":"passing"}'],
    [`${ROOT}services/web/#/definition`, '{"address":"a:1"}'],
    [`${ROOT}services/web/#/health`, "{}"],
    [`${ROOT}remote/dc2/web/#`, "a:1"],
    [`${ROOT}nodes/#/drain`, "{}"],
    [`${ROOT}checkers/#`, "invalid"],
    [`${ROOT}imports/#`, "{}"],
    ["services/web/#", "a:1"],
  ] as const) {
    const { view, set, heldCount } = smallView();
    const keys = range(100).map((at) => pattern.replace("#", `${at}`));
    for (const key of keys) set(key, value);
    assert.ok(heldCount(keys) > 0 && heldCount(keys) <= 10, pattern);
    assert.ok(view.unreadable.size <= 10, pattern);
    assert.match(catalogWarnings(view)[0]!, /exceeds its memory limits/);
    set("services/db/a", "a:1");
    assert.equal(view.local.instances("db").length, 1, pattern);
  }
});

test("the heap of a 256 MiB container holds 5,000 checked instances, 1,000 per service", () => {
  const { view, set } = smallView(memoryLimits(160 * 2 ** 20));
  const address = "10.20.30.40:8080";
  const definition = parseDefinition({ address, tags: ["v1"], checks: [{ type: "tcp" }] });
  const status = { id: "tcp", state: "passing", reason: `${address}: connected`, sinceMs: 2 ** 40 };
  const health = { checks: [status], changesMs: [], heldUntilMs: 0 };
  for (const at of range(5000)) {
    const name = `service-${at % 5}/instance-${at}`;
    set(`${ROOT}services/${name}/definition`, JSON.stringify(definition));
    set(`${ROOT}services/${name}/health`, JSON.stringify(health));
    set(`services/${name}`, encodeListing(listingOf(definition, false)));
  }
  assert.deepEqual([view.isIncomplete, view.unreadable.size], [false, 0]);
  assert.equal([...view.local.all()].filter(({ isListed }) => isListed).length, 5000);
});

test("the total limit applies to services, but not to checkers", () => {
  const { view, set } = smallView();
  for (const at of range(100)) set(`services/s${at}/a`, "a:1");
  set(`${ROOT}checkers/1`, JSON.stringify({ name: "m1", ...DEFAULT_LAYOUT }));
  assert.deepEqual([view.local.names().length, view.checkers.size], [25, 1]);
});

test("in a full service, an instance is either complete or absent", () => {
  const { view, set } = smallView();
  const define = (id: number, extra = {}) =>
    set(`${ROOT}services/web/${id}/definition`, JSON.stringify({ address: "a:1", extra }));
  for (const id of range(20)) define(id);
  define(0, { objects: range(300).map(() => ({})) });
  for (const id of range(20)) set(`services/web/${id}`, "a:1");
  assert.deepEqual(
    view.local.instances("web").map((one) => [one.id, one.isListed, one.definition !== null]),
    range(8).map((at) => [`${at + 1}`, true, true]),
  );
});

test("a deletion from a full service requests a reload, which admits the omitted keys", () => {
  const { view, set } = smallView();
  set("services/db/a", "a:1");
  for (const id of range(11)) set(`services/web/${id}`, "a:1");
  set("services/db/a", null);
  assert.deepEqual([view.isIncomplete, view.needsReload], [true, false]);
  set("services/web/0", null);
  assert.equal(view.needsReload, true);
  view.startLoad();
  set("services/web/10", "a:1");
  assert.deepEqual([view.isIncomplete, view.needsReload], [false, false]);
  assert.equal(view.local.instances("web").length, 10);
});

test("an overlong key is not part of the catalog", () => {
  const { view, set } = smallView();
  set(`services/web/${"a".repeat(MAX_KEY_LENGTH)}`, "a:1");
  assert.deepEqual(view.local.names(), []);
});

test("the revision of an imported service keeps increasing after its data center was empty", () => {
  const { view, set } = smallView();
  set(`${ROOT}imports/dc2`, "{}");
  const revisions = ["a:1", null, "a:1"].map((value) => {
    set(`${ROOT}remote/dc2/web/a`, value);
    return view.datacenter("dc2")!.services.revisionOf("web");
  });
  assert.deepEqual(revisions, [3, 4, 5]);
});

/** Returns the keys of a host that runs from Consul's files, and their retained copies. */
function hostKeys(name: string, { service = "web", failedAtMs = 0 } = {}) {
  const node = { address: "10.0.0.7", metadata: { zone: "eu-west-1a" } };
  const input = { address: "10.0.0.7:80", node: name, tags: ["v1"], extra: { consul: true } };
  const definition = parseDefinition(input, true);
  const prefix = `${ROOT}services/${service}/${name}/`;
  return {
    originals: [
      [`${ROOT}nodes/${name}`, JSON.stringify({ ...node, isRetained: true })],
      [`${prefix}definition`, JSON.stringify(definition)],
      [`services/${service}/${name}`, encodeListing(listingOf(definition))],
    ],
    copies: [
      [`${ROOT}nodes/${name}/retained`, JSON.stringify({ ...node, failedAtMs })],
      [`${prefix}retained`, JSON.stringify(definition)],
    ],
  } as const;
}

test("the copies of live and failed hosts do not reduce the number of live hosts", () => {
  const liveCount = (hasCopies: boolean): number => {
    const { view, set } = smallView(memoryLimits(8 * 2 ** 20));
    for (const at of range(hasCopies ? 500 : 0))
      for (const [key, value] of hostKeys(`failed-${at}`, { failedAtMs: 1 }).copies)
        set(key, value);
    for (const at of range(500)) {
      const { originals, copies } = hostKeys(`live-${at}`);
      for (const [key, value] of [...originals, ...(hasCopies ? copies : [])]) set(key, value);
    }
    assert.ok(view.local.instances("web").length < 500);
    return view.local.instances("web").filter(({ isListed }) => isListed).length;
  };
  assert.ok(liveCount(false) > 50);
  assert.equal(liveCount(true), liveCount(false));
});

test("the oldest failed hosts of a crowded service are evicted before a copy is omitted", () => {
  const { view, set } = smallView({
    ...SMALL,
    scopeBytes: 30_000,
    totalBytes: 1e6,
    folderBytes: 1e6,
  });
  const live = hostKeys("live");
  const other = hostKeys("other", { service: "db", failedAtMs: 1 });
  for (const [key, value] of [...live.originals, ...live.copies, ...other.copies]) set(key, value);
  const evicted: string[] = [];
  for (const at of range(30)) {
    for (const [key, value] of hostKeys(`h${99 - at}`, { failedAtMs: 10 + at }).copies)
      set(key, value);
    for (const name of view.failedHostsToEvict()) {
      evicted.push(name);
      for (const [key] of hostKeys(name).copies) set(key, null);
    }
  }
  assert.ok(evicted.length > 15 && evicted.length < 25, `${evicted.length}`);
  assert.deepEqual(
    [evicted, view.isIncomplete],
    [range(evicted.length).map((at) => `h${99 - at}`), false],
  );
});

test("a catalog that is full of live hosts keeps a few failed ones", () => {
  const { view, set } = smallView(memoryLimits(8 * 2 ** 20));
  for (const at of range(10))
    for (const [key, value] of hostKeys(`failed-${at}`, { failedAtMs: 1 }).copies) set(key, value);
  for (let at = 0; !view.isIncomplete; at++) {
    const { originals, copies } = hostKeys(`live-${at}`, { service: `s${at % 10}` });
    for (const [key, value] of [...originals, ...copies]) set(key, value);
  }
  assert.deepEqual(view.failedHostsToEvict(), []);
});

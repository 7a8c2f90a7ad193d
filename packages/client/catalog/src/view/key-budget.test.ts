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

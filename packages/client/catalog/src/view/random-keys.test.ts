import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom, utf8ToBytes } from "@kvorum/base";
import { testSeeds } from "@kvorum/base/testing";
import { CATALOG_ROOT, NODE_CHECKS } from "../model/keys.ts";
import { CatalogView } from "./catalog-view.ts";

const LAYOUT = { prefix: "s/", readPrefixes: ["r/", "q/"], datacenter: "dc1" };
const LIMITS = { scopeBytes: 12_000, totalBytes: 60_000, folderBytes: 20_000, instanceKeys: 3 };
const NAMES = ["a", "a", "a", "b", "dc1", "nodes:a", "a/b", NODE_CHECKS];
const KEYS = [
  ...["s", "r", "q"].map((prefix) => `${prefix}/*/*`),
  ...["services/*/*", "nodes/*/checks"].flatMap((path) =>
    ["definition", "health", "beat/*"].map((kind) => `${CATALOG_ROOT}${path}/${kind}`),
  ),
  ...["nodes/*", "nodes/*/drain", "remote/*/*/*", "imports/*", "checkers/*"].map(
    (path) => CATALOG_ROOT + path,
  ),
];
const VALUES = [
  "",
  "null",
  "{}",
  "[",
  "10.0.0.1:80",
  '{"version":99}',
  '{"Addr":"h:1","Metadata":{"node":"*"}}',
  '{"address":"10.0.0.1:80","node":"*"}',
  '{"address":"10.0.0.1"}',
];

for (const seed of testSeeds("3")) {
  test(`arbitrary keys and values fail no assertion, and leave nothing behind (seed ${seed})`, () => {
    const random = new SeededRandom(seed);
    const pick = (list: readonly string[]): string =>
      list[random.below(list.length)]!.replaceAll("*", () => pick(NAMES));
    const view = new CatalogView(LAYOUT, LIMITS);
    let mostOnNode = 0;
    // A few seeds, such as 314756265, need longer to place an instance on the node.
    for (let revision = 1; revision <= (mostOnNode > 0 ? 600 : 6000); revision++) {
      const updates = [0, 1, 2].map(() => {
        const entry = {
          revision,
          createRevision: 1,
          lease: null,
          valueBytes: utf8ToBytes(pick(VALUES)),
        };
        return { key: pick(KEYS), entry: random.chance(1, 3) ? null : entry };
      });
      // The watches of different prefixes deliver their revisions in any order.
      view.apply(updates, 1 + random.below(revision));
      mostOnNode = Math.max(mostOnNode, view.node("a")?.instances.length ?? 0);
      if (revision % 100 !== 0) continue;
      view.startLoad();
      view.finishLoad(new Set(), revision);
      assert.deepEqual([view.local.names(), view.nodes(), view.unreadable.size], [[], [], 0]);
    }
    assert.ok(mostOnNode > 0);
  });
}

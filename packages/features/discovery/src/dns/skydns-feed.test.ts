import assert from "node:assert/strict";
import { test } from "node:test";
import type { ExtensionHost } from "@kvorum/server/extension";
import { SkydnsFeed } from "./skydns-feed.ts";
import { SkydnsZone } from "./zones/skydns-zone.ts";

const entry = {
  valueBytes: Buffer.from('{"host":"10.0.0.1"}'),
  revision: 2,
  createRevision: 2,
  lease: null,
};

/** Creates a feed for `sky.test` in which two keys fit. */
function smallFeed() {
  const warnings: string[] = [];
  const host = {
    log: { warn: (message: string) => warnings.push(message) },
  } as unknown as ExtensionHost;
  const zone = new SkydnsZone({ name: "sky.test", serverAddresses: [], ttl: 0, revision: () => 1 });
  const feed = new SkydnsFeed(host, zone, 5000);
  return { feed, zone, warnings };
}

test("a SkyDNS zone ignores keys above its memory limit until others are deleted", () => {
  const { feed, zone, warnings } = smallFeed();
  const keyOf = (name: string) => `/skydns/test/sky/${name}`;
  const load = (names: readonly string[]): string[] => {
    feed.startLoad();
    feed.apply(names.map((name) => ({ key: keyOf(name), entry })));
    feed.finishLoad(new Set(names.map(keyOf)));
    return [..."abcd"].filter((name) => zone.lookup([name]) !== "NXDOMAIN");
  };
  assert.deepEqual(load([..."abcd"]), ["a", "b"]);
  assert.deepEqual([warnings.length, feed.needsReload], [1, false]);
  feed.apply([..."ad"].map((name) => ({ key: keyOf(name), entry: null })));
  assert.equal(feed.needsReload, true);
  assert.deepEqual(load([..."bc"]), ["b", "c"]);
  assert.deepEqual(load(["c"]), ["c"]);
});

test("the keys of a zone with a similar name do not count toward the limit", () => {
  const { feed, zone } = smallFeed();
  const keys = [..."abcd"].map((name) => `/skydns/test/sky2/${name}`).concat("/skydns/test/sky/a");
  feed.apply(keys.map((key) => ({ key, entry })));
  feed.finishLoad(new Set(keys));
  assert.equal(feed.isIncomplete, false);
  assert.notEqual(zone.lookup(["a"]), "NXDOMAIN");
});

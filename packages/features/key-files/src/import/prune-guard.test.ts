import assert from "node:assert/strict";
import { test } from "node:test";
import { textToBytes } from "@kvorum/base";
import type { Pair } from "@kvorum/feature-kit/command";
import { PruneGuard } from "./prune-guard.ts";

/** A stored key whose name ends with `leased` has a lease. */
async function warningOf(prefix: string, stored: string[], wanted: string[]) {
  const names = new Set([...stored, ...wanted]);
  async function* pairs() {
    for (const name of names) {
      const [key, value] = [textToBytes(prefix + name), textToBytes("v")];
      const lease = name.endsWith("leased") ? 1n : 0n;
      const current = stored.includes(name) ? { key, value, lease } : undefined;
      yield { key, current, wanted: wanted.includes(name) ? value : null } as unknown as Pair<null>;
    }
  }
  const guard = new PruneGuard(prefix);
  let yielded = 0;
  for await (const _pair of guard.observe(pairs())) yielded++;
  assert.equal(yielded, names.size);
  return guard.warning() ?? "";
}

test("a prune that keeps no key needs a review if either side has a folder", async () => {
  assert.match(
    await warningOf("p/", ["shop/port", "billing/port"], ["queue"]),
    /every key under p/,
  );
  assert.match(await warningOf("p/", ["a"], ["x/b"]), /every key under p/);
  assert.match(await warningOf("p/", ["x/y/a"], ["y/a"]), /every key under p/);
});

test("replacing a flat list, removing one section or adding keys needs no review", async () => {
  assert.equal(await warningOf("p/q/", ["ann", "bob", "locks/leased"], ["cy"]), "");
  assert.equal(await warningOf("p/", ["db/host", "cache/host"], ["db/host"]), "");
  assert.equal(await warningOf("p/", [], ["db/host"]), "");
});

test("a prune of / needs a review if it deletes every key that it may", async () => {
  assert.match(await warningOf("/", ["a"], ["b"]), /unset variable/);
  assert.match(await warningOf("/", ["a", "leased"], ["leased"]), /unset variable/);
  assert.equal(await warningOf("/", ["leased"], ["b"]), "");
  assert.equal(await warningOf("/", ["a", "b"], ["b"]), "");
});

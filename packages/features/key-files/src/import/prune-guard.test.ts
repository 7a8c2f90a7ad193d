import assert from "node:assert/strict";
import { test } from "node:test";
import { textToBytes } from "@kvorum/base";
import type { Pair } from "@kvorum/feature-kit/command";
import { PruneGuard } from "./prune-guard.ts";

/** A stored key named `leased` has a lease. */
async function warningOf(prefix: string, stored: string[], wanted: string[]) {
  const names = new Set([...stored, ...wanted]);
  async function* pairs() {
    for (const name of names) {
      const [key, value] = [textToBytes(prefix + name), textToBytes("v")];
      const lease = name === "leased" ? 1n : 0n;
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

test("a prune that adds or removes the leading folders of every key needs a review", async () => {
  assert.match(await warningOf("p/", ["a"], ["x/y/a"]), /move p\/a to p\/x\/y\/a\./);
  assert.match(await warningOf("p/", ["x/y/a"], ["y/a"]), /move p\/x\/y\/a to p\/y\/a\./);
  assert.equal(await warningOf("p/", ["a"], ["x/ba"]), "");
  assert.equal(await warningOf("p/", [""], ["x/"]), "");
  assert.equal(await warningOf("p/", ["b", "a"], ["b", "x/a"]), "");
});

test("a prune of / needs a review if it deletes every key that it may", async () => {
  assert.match(await warningOf("/", ["a"], ["b"]), /unset variable/);
  assert.match(await warningOf("/", ["a", "leased"], ["leased"]), /unset variable/);
  assert.equal(await warningOf("/", ["leased"], ["b"]), "");
  assert.equal(await warningOf("/", ["a", "b"], ["b"]), "");
});

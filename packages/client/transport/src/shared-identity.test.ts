import assert from "node:assert/strict";
import { test } from "node:test";
import { shareIdentity } from "./shared-identity.ts";

function copy(name: string): new () => object {
  class Shared {}
  shareIdentity(Shared, name);
  return Shared;
}

test("instanceof matches every copy of a class, but not other classes or a subclass's base class", () => {
  const [First, Second, Other] = [copy("Test"), copy("Test"), copy("Other")];
  class Derived extends First {}
  assert.ok(new First() instanceof Second);
  assert.ok(new Derived() instanceof Second && new Derived() instanceof Derived);
  for (const value of [new Other(), {}, null, "Test"]) assert.ok(!(value instanceof First));
  assert.ok(!(new First() instanceof Derived));
});

import assert from "node:assert/strict";
import { test } from "node:test";
import { MAX_CACHED_USERS } from "./limits.ts";
import { UserAccessCache } from "./user-access.ts";

function accounts(roles: string[]) {
  return { revision: 1, user: () => ({ roles: [...roles] }), role: () => undefined } as never;
}

test("a user's access is read again if the accounts are replaced, or if it has been evicted", () => {
  const cache = new UserAccessCache();
  assert.equal(cache.get(accounts(["root"]), "alice").isRoot, true);
  const auth = accounts([]);
  const access = cache.get(auth, "alice");
  assert.equal(access.isRoot, false);
  assert.equal(cache.get(auth, "alice"), access);
  for (let id = 0; id < MAX_CACHED_USERS; id++) cache.get(auth, `user${id}`);
  assert.notEqual(cache.get(auth, "alice"), access);
});

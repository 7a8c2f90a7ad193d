import assert from "node:assert/strict";
import { test } from "node:test";
import { type Store, USER_ROOT } from "@kvorum/store";
import { apply, openStore } from "../testing/lone-store.ts";
import { ReplicatedStates } from "./replicated-states.ts";

/** Returns two stores that have applied the same entry. */
function twoMembers() {
  const violations: string[] = [];
  const states = new ReplicatedStates((text) => violations.push(text));
  const [a, b] = [openStore(), openStore()];
  states.follow("a", a);
  states.follow("b", b);
  for (const store of [a, b]) apply(store, { leaseGrant: { ID: 7n, TTL: 5 } });
  return { a, b, states, violations };
}

const v2Write = { value: "v", expiration: null, isRefresh: false, isDirectory: false };

for (const [part, change] of Object.entries<(store: Store) => unknown>({
  leases: ({ lessor }) => lessor.attach(7n, "key"),
  alarms: ({ alarms }) => alarms.activate({ memberID: 1n, alarm: 1 }),
  versions: ({ members }) => members.setClusterVersion("3.6.0"),
  configuration: (store) => store.setConfState({ voters: [1n], learners: [] }),
  "the v2 store": ({ keyspace }) => keyspace.set(`${USER_ROOT}/key`, v2Write),
})) {
  test(`ReplicatedStates detects members that differ in ${part}`, () => {
    const { a, b, states, violations } = twoMembers();
    states.compare("a", a);
    states.compare("b", b);
    assert.deepEqual(violations, []);
    change(b);
    states.compare("b", b);
    assert.match(violations.join(), RegExp(`^P9 members differ in ${part} at index 1`));
  });
}

test("ReplicatedStates detects members that get different results for an entry", () => {
  const { a, b, violations } = twoMembers();
  b.lessor.remove(7n);
  for (const store of [a, b]) apply(store, { leaseRevoke: { ID: 7n } });
  assert.deepEqual(violations, [
    "P9 members differ in the error at index 2: LeaseNotFound on b, none on a",
  ]);
});

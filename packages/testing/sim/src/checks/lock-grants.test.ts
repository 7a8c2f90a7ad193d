import assert from "node:assert/strict";
import { test } from "node:test";
import { latin1ToBytes } from "@kvorum/base";
import { mvccpb } from "@kvorum/proto";
import { LOCK_NAME } from "../cluster/contender.ts";
import { checkLockGrants } from "./lock-grants.ts";

const { PUT, DELETE } = mvccpb.EventType;
const keyOf = (waiter: string) => `${LOCK_NAME}/${waiter}`;
const changes = [
  [PUT, "a"],
  [PUT, "b"],
  [PUT, "c"],
  [DELETE, "c"],
  [DELETE, "a"],
] as const;
const revisions = changes.map(([type, waiter], at) => ({
  revision: 2 + at,
  events: [
    { type, kv: { ...mvccpb.createKeyValue(), key: latin1ToBytes(keyOf(waiter)) }, prevKv: null },
  ],
}));
const log = { member: "all", fromRevision: 2, toRevision: 6, revisions };
const check = (waiter: string, revision: number) =>
  checkLockGrants([{ key: keyOf(waiter), revision }], log).length;

test("a waiter may be granted the lock once its predecessors have left", () => {
  assert.deepEqual([check("a", 2), check("b", 5), check("b", 6)], [0, 1, 0]);
});

test("a waiter that left before its turn is never granted the lock", () => {
  assert.equal(check("c", 6), 1);
});

import assert from "node:assert/strict";
import { test } from "node:test";
import { latin1ToBytes } from "@kvorum/base";
import { authpb } from "@kvorum/proto";
import type { Store } from "@kvorum/store";
import { apply, openStore, type Request } from "../testing/lone-store.ts";
import { AuthStates } from "./auth-states.ts";

/** Enables auth with a user `u` that may write key `a`. */
function setUp(store: Store): void {
  const perm = { permType: authpb.PermissionType.READWRITE, key: latin1ToBytes("a") };
  apply(store, { authUserAdd: { name: "root" } });
  apply(store, { authUserGrantRole: { user: "root", role: "root" } });
  apply(store, { authRoleAdd: { name: "r" } });
  apply(store, { authRoleGrantPermission: { name: "r", perm } });
  apply(store, { authUserAdd: { name: "u" } });
  apply(store, { authUserGrantRole: { user: "u", role: "r" } });
  apply(store, { authEnable: {} });
}

function followed(store: Store): { states: AuthStates; violations: string[] } {
  const violations: string[] = [];
  const states = new AuthStates({ nowMs: () => 0, violation: (text) => violations.push(text) });
  states.follow("n1", store);
  return { states, violations };
}

const put = (key: string): Request => ({ put: { key: latin1ToBytes(key) } });

test("AuthStates reports no violation for a correct member", () => {
  const store = openStore();
  const { states, violations } = followed(store);
  setUp(store);
  const { revision } = store.auth;
  apply(store, put("a"), "u");
  apply(store, put("b"), "u");
  apply(store, put("a"), "u", revision - 1);
  apply(store, put("b"), "", 0);
  assert.deepEqual(violations, []);
  const { judged, denied, outdated } = states.counts;
  assert.deepEqual([judged, denied, outdated], [4, 1, 1]);
});

test("AuthStates detects a member that ignores permissions, ignores the auth revision, or denies too much", () => {
  const store = openStore();
  const { violations } = followed(store);
  setUp(store);
  const { auth } = store;
  const check = auth.checkPut.bind(auth);
  auth.checkPut = () => {};
  apply(store, put("b"), "u");
  assert.match(violations.pop()!, /with "null", due was "etcdserver: permission denied"/);
  apply(store, put("a"), "u", 1);
  assert.match(violations.pop()!, /with "null", due was "etcdserver: revision of auth store is/);
  auth.checkPut = (caller, fields) => check({ ...caller, username: "nobody" }, fields);
  apply(store, put("a"), "u");
  assert.match(violations.pop()!, /with "etcdserver: permission denied", due was "null"/);
  assert.deepEqual(violations, []);
});

test("AuthStates requires the permission for a lease's keys to attach a key or to revoke it", () => {
  const store = openStore();
  const { violations } = followed(store);
  setUp(store);
  const attach = (key: string): Request => ({ put: { key: latin1ToBytes(key), lease: 7n } });
  const revoke: Request = { leaseRevoke: { ID: 7n } };
  apply(store, { leaseGrant: { ID: 7n, TTL: 5 } });
  apply(store, attach("a"), "u");
  apply(store, attach("b"));
  for (const request of [attach("a"), revoke]) apply(store, request, "u");
  assert.deepEqual(violations, []);
  store.lessor.areKeysIn = () => true;
  for (const request of [attach("a"), revoke]) {
    apply(store, request, "u");
    assert.match(violations.pop()!, /with "null", due was "etcdserver: permission denied"/);
  }
});

test("AuthStates detects a change that does not advance the auth revision", () => {
  const store = openStore();
  const { violations } = followed(store);
  setUp(store);
  Object.defineProperty(store.auth, "revision", { value: store.auth.revision });
  apply(store, { authRoleRevokePermission: { role: "r", key: latin1ToBytes("a") } });
  assert.deepEqual(violations, ["auth changed at 8 on n1, but its revision did not"]);
});

test("AuthStates detects members that differ in users, roles or auth revision", () => {
  const [a, b] = [openStore(), openStore()];
  const { states, violations } = followed(a);
  states.follow("n2", b);
  setUp(a);
  setUp(b);
  assert.deepEqual(violations, []);
  apply(a, { authRoleAdd: { name: "x" } });
  apply(b, { authRoleAdd: { name: "y" } });
  assert.match(violations.pop()!, /^P9 members differ: at 8, auth on n2/);
  apply(a, { authRoleAdd: { name: "z" } });
  apply(b, put("a"));
  states.compare("n2", b);
  assert.match(violations.pop()!, /^P9 members differ: at 9, auth on n2/);
});

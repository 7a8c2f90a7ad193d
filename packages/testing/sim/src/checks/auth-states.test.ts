import assert from "node:assert/strict";
import { test } from "node:test";
import { crc32c, latin1ToBytes, utf8ToBytes } from "@kvorum/base";
import { authpb, etcdserverpb, raftpb } from "@kvorum/proto";
import { MemoryBackend } from "@kvorum/storage";
import { Store } from "@kvorum/store";
import { AuthStates } from "./auth-states.ts";

type Request = Parameters<typeof etcdserverpb.encodeInternalRaftRequest>[0];

function openStore(): Store {
  return Store.open({
    backend: new MemoryBackend(),
    crc32c,
    minLeaseTtlSeconds: 1,
    quotaBackendBytes: 0,
    passwordHasher: { hash: (password) => utf8ToBytes(password) },
  });
}

function apply(store: Store, request: Request, username = "root", authRevision?: number): void {
  const index = store.appliedIndex + 1;
  const header = {
    ID: BigInt(index),
    username,
    authRevision: authRevision ?? store.auth.revision,
  };
  const data = etcdserverpb.encodeInternalRaftRequest({ header, ...request });
  store.apply({ index, term: 1, type: raftpb.EntryType.EntryNormal, data }, { nowMs: 0 });
}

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

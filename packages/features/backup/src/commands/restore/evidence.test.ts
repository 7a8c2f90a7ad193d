import assert from "node:assert/strict";
import { test } from "node:test";
import { openStore } from "@kvorum/archive";
import { bytesToLatin1, latin1ToBytes } from "@kvorum/base";
import { RECORD_ROLES, recordsOf } from "@kvorum/feature-kit";
import { etcdserverpb as pb } from "@kvorum/proto";
import { MemoryBackend } from "@kvorum/storage";
import { AuthField, encodeKeyspaceRequest, RequestField, wrapRequest } from "@kvorum/store";
import { applyCorrections, CONSUL_LOCKS } from "./correction.ts";
import { Evidence } from "./evidence.ts";

const UUID = "0f8fad5b-d9cb-469f-a165-70867728950e";
const NOW_NS = 1_800_000_000_000_000_000n;
const ROLE = RECORD_ROLES.revocations;

/** A store that applies steps such as `put KEY VALUE LEASE`, separated by semicolons. */
class Script {
  readonly store = openStore(new MemoryBackend());
  evidence: Evidence | null = null;

  constructor(steps: string) {
    this.run(`grant 1; grant 2; grant 3; grant 4; ${steps}`);
  }

  run(steps: string): void {
    const { store } = this;
    for (const step of steps.split("; ")) {
      const entry = { index: store.appliedIndex + 1, term: 1, type: 0, data: this.#encode(step) };
      const outcome = store.apply(entry, { nowMs: 0 });
      assert.equal(outcome.error, null, step);
      this.evidence?.applied(store, outcome);
      while (store.runCompactionSlice());
    }
  }

  value(key: string): string | null {
    const entry = this.store.keys.read(latin1ToBytes(key), this.store.revision);
    return entry && bytesToLatin1(entry.value);
  }

  #encode(step: string): Uint8Array {
    const [verb, name = "", text = "", number = "0"] = step.split(" ");
    const key = latin1ToBytes(name);
    const wrap = (field: number, body: Uint8Array) => wrapRequest(field, body, { prefix: 0 }, 1);
    const put = (fields: Partial<pb.PutRequest>) =>
      wrap(RequestField.PUT, pb.encodePutRequest({ key, ...fields }));
    const path = `/1/${name}`;
    switch (verb) {
      case "grant":
        return wrap(
          RequestField.LEASE_GRANT,
          pb.encodeLeaseGrantRequest({ ID: BigInt(name), TTL: 60 }),
        );
      case "expire":
        return wrap(RequestField.LEASE_REVOKE, pb.encodeLeaseRevokeRequest({ ID: BigInt(name) }));
      case "put":
        return put({ value: latin1ToBytes(text), lease: BigInt(number) });
      case "wait":
        return put({ value: latin1ToBytes(text), lease: BigInt(/\/(\d)/.exec(name)![1]!) });
      case "campaign": {
        const requestPut = { key, value: latin1ToBytes(text), lease: BigInt(number) };
        return wrap(RequestField.TXN, pb.encodeTxnRequest({ success: [{ requestPut }] }));
      }
      case "acquire":
        return put({ value: latin1ToBytes(consulValue(text)) });
      case "delete":
        return wrap(
          RequestField.DELETE_RANGE,
          pb.encodeDeleteRangeRequest({ key, rangeEnd: latin1ToBytes(text) }),
        );
      case "compact":
        return wrap(
          RequestField.COMPACTION,
          pb.encodeCompactionRequest({ revision: this.store.revision }),
        );
      case "v2-set":
        return encodeKeyspaceRequest(1n, {
          method: "PUT",
          path,
          value: text,
          expiration: number === "0" ? 0n : NOW_NS + BigInt(number),
        });
      case "v2-expire":
        return encodeKeyspaceRequest(1n, { method: "SYNC", time: NOW_NS + 100n });
      case "add-role":
        return wrap(AuthField.ROLE_ADD, pb.encodeAuthRoleAddRequest({ name: ROLE }));
      case "delete-role":
        return wrap(AuthField.ROLE_DELETE, pb.encodeAuthRoleDeleteRequest({ role: ROLE }));
      default:
        assert.equal(verb, "revoke");
        return wrap(
          AuthField.ROLE_GRANT_PERMISSION,
          pb.encodeAuthRoleGrantPermissionRequest({ name: ROLE, perm: { key } }),
        );
    }
  }
}

const consulValue = (session: string) =>
  `\xffkvorum-consul-kv/1 {"flags":"7","lockIndex":1,"session":"${session}"}\nvalue\xfe`;
const consulLock = (behavior: string) =>
  `acquire consul/k s1; put ${CONSUL_LOCKS}s1/consul/k {"behavior":"${behavior}","lockDelayMs":0}`;

function correctionsOf(before: string, after: string, { hasGap = false } = {}) {
  const script = new Script(before);
  const evidence = new Evidence(script.store);
  if (!hasGap) script.evidence = evidence;
  script.run(after);
  if (hasGap) evidence.skippedTo(script.store, true);
  return evidence.corrections;
}

const namesOf = (...args: Parameters<typeof correctionsOf>): string =>
  correctionsOf(...args)
    .map(({ key }) => key)
    .join(" ");

const permit = (lease: number) => `s/${lease}-${UUID}`;
const permits = [1, 2, 3].map((lease) => `wait ${permit(lease)} permit`).join("; ");

/** The restored state, the later history, and the corrected keys. */
const CASES: Record<string, readonly [string, string, string]> = {
  "a handover": ["put k a 1", "expire 1; put k b 2", "k"],
  "a handover and its return": ["put k a 1", "expire 1; put k b 2; expire 2; put k a 3", "k"],
  "a handover after a refresh": ["put k a 1", "expire 1; put k a 2; expire 2; put k b 3", "k"],
  "a handover before a compaction": ["put k a 1", "expire 1; put k b 2; compact", "k"],
  "an expired lease": ["put k a 1", "expire 1", ""],
  "a refresh under a new lease": ["put k a 1", "expire 1; put k a 2", ""],
  "an overwrite": ["put k a 1", "put k b 2", ""],
  "a new value of the same holder": ["put k a 1", "delete k; put k b 1", ""],
  "a new key without a lease": ["put k a 1", "delete k; put k b", ""],
  "a key that had no lease": ["put k a", "delete k; put k b 2", ""],
  "the next waiter": ["wait l/2; wait l/1", "expire 2", "l/2"],
  "the next waiter before a compaction": ["wait l/1; wait l/2", "expire 1; compact", "l/1"],
  "several waiters": ["wait l/1; wait l/2; wait l/3", "expire 1; expire 2; expire 3", "l/1 l/2"],
  "a later waiter": ["wait l/1", "expire 1; wait l/2; expire 2", "l/1"],
  "a later waiter before a compaction": ["wait l/1", "expire 1; wait l/2; compact", "l/1"],
  "a waiter that gave up": ["wait l/1; wait l/2; wait l/3", "expire 2", ""],
  "a waiter that gave up and was passed": [
    "wait l/1; wait l/2; wait l/3",
    "expire 2; expire 1",
    "l/1 l/2",
  ],
  "a later waiter that gave up": ["wait l/1", "wait l/2; expire 2; expire 1", ""],
  "a holder that proclaims": ["wait l/1 a; wait l/2", "wait l/1 b", ""],
  "a holder that acquires again": ["wait l/1", "delete l/1; wait l/1; wait l/2", ""],
  "a holder that acquires again and hands over": [
    "wait l/1",
    "delete l/1; wait l/1; wait l/2; expire 1",
    "l/1",
  ],
  "a deletion of all waiters": ["wait l/1; wait l/2", "delete l/ l0", ""],
  "a waiter of another lock": ["wait l/1", "expire 1; wait m/2; wait l/m/3", ""],
  "leased keys that are not waiters": ["put l/a x 1; put l/b x 2", "expire 1; put l/c x 3", ""],
  "a writer after a reader": [
    `wait r/1-${UUID} read; wait r/2-${UUID} write`,
    "expire 1",
    `r/1-${UUID}`,
  ],
  "a permit that is not the oldest": [permits, "expire 2", permit(2)],
  "the newest permit": [permits, "expire 3", ""],
  "the newest permit and a later waiter": [
    permits,
    `expire 3; wait ${permit(4)} permit`,
    permit(3),
  ],
  "a v2 handover": ["v2-set k a 50", "v2-expire; v2-set k b 200", "/k"],
  "a v2 refresh": ["v2-set k a 50", "v2-set k a 60; v2-expire; v2-set k a 200", ""],
  "a v2 key that had no TTL": ["v2-set k a", "v2-set k b 50; v2-expire; v2-set k c 200", ""],
  "a Consul handover": [consulLock("release"), "acquire consul/k; acquire consul/k s2", "consul/k"],
  "a Consul release": [consulLock("release"), "acquire consul/k; acquire consul/k s1", ""],
  "a Consul value without a lock": ["acquire consul/k s1", "acquire consul/k s2", ""],
  revocations: ["add-role; revoke old", "revoke b; revoke a; revoke old", "a b"],
};

for (const [name, [before, after, expected]] of Object.entries(CASES)) {
  test(`corrections after ${name}, from the log and from a later snapshot`, () => {
    assert.equal(namesOf(before, after), expected);
    assert.equal(namesOf(before, after, { hasGap: true }), expected);
  });
}

test("the log shows what a later snapshot has lost", () => {
  assert.equal(namesOf("put k a 1", "expire 1; put k b 2; expire 2; compact"), "k");
  assert.equal(namesOf("add-role", "revoke a; delete-role"), "a");
  assert.equal(namesOf("v2-set k a 50", "v2-set k b 60"), "");
});

test("the corrections change only their keys, in one revision", () => {
  const before = `put k a 1; put kept a 1; v2-set k a 50; ${consulLock("release")}`;
  const after =
    "expire 1; put k b 2; v2-expire; v2-set k b 200; acquire consul/k s2; add-role; revoke a";
  const script = new Script(before);
  const { store } = script;
  const { revision } = store;
  applyCorrections(store, correctionsOf(before, after));
  assert.deepEqual(
    ["k", "kept", "consul/k", `${CONSUL_LOCKS}s1/consul/k`].map((key) => script.value(key)),
    [null, "a", consulValue(""), null],
  );
  assert.equal(store.keyspace.userNode("/k"), null);
  assert.deepEqual(recordsOf(store.auth.role(ROLE)?.keyPermission), ["a"]);
  assert.equal(store.revision, revision + 1);
});

test("a Consul key is omitted if its session would have deleted it", () => {
  const script = new Script(consulLock("delete"));
  applyCorrections(script.store, correctionsOf(consulLock("delete"), "acquire consul/k s2"));
  assert.equal(script.value("consul/k"), null);
});

test("a new registration that is named like a waiter supersedes no deleted one", () => {
  const after = (step: string) =>
    namesOf("put s/1 a:80 1; put s/2 b:80 2", `delete s/ s0; ${step}`);
  for (const value of ["10.0.0.3:80", '{"Addr":"c:80"}', "grpc://c:80?a"])
    assert.equal(after(`put s/3 ${value} 3`), "");
  assert.equal(after("campaign s/3 c:80 3"), "s/1 s/2");
  assert.equal(after("put s/3 2027-01-10T07:45:12 3"), "s/1 s/2");
});

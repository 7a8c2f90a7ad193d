import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "@kvorum/base";
import { etcdserverpb, type Init, raftpb } from "@kvorum/proto";
import { bytes, StoreHarness, text } from "@kvorum/store/testing";
import { PrefixCounters } from "./prefix-counters.ts";

type Request = Init<etcdserverpb.InternalRaftRequest>;

const PREFIXES = ["", "a", "a/", "a/1", "b/", "\xff"];
const RULE = { "max-keys": Infinity, "max-bytes": Infinity, "max-value-bytes": Infinity };
/** Small slices make long writes pause, so that scans also run in the middle of a revision. */
const OPTIONS = { readSizes: { smallKeys: 2, sliceKeys: 16 } };

function randomRequest(random: SeededRandom, revision: number): Request {
  const key = () => bytes(`${["a", "a/", "b/", "c", "\xff"][random.below(5)]}${random.below(400)}`);
  const lease = () => BigInt(random.below(4));
  const put = () => ({ key: key(), value: random.bytes(random.below(20)), lease: lease() });
  const remove = () => ({ key: key(), rangeEnd: random.chance(1, 8) ? key() : bytes("") });
  const branch = () => [
    { requestDeleteRange: { key: key() } },
    ...Array.from({ length: random.below(60) }, () => ({ requestPut: { ...put(), lease: 0n } })),
  ];
  const compare = [{ key: key(), target: etcdserverpb.CompareTarget.VERSION, version: 0n }];
  const requests: (() => Request)[] = [
    () => ({ put: put() }),
    () => ({ put: { key: key(), ignoreValue: true, lease: lease() } }),
    () => ({ txn: { compare, success: branch(), failure: branch() } }),
    () => ({ txn: { success: [{ requestTxn: { compare, success: branch() } }] } }),
    () => ({ deleteRange: remove() }),
    () => ({ leaseGrant: { ID: lease() || 1n, TTL: 60 } }),
    // An expiry is applied as a revocation.
    () => ({ leaseRevoke: { ID: lease() } }),
    () => ({ compaction: { revision: Math.max(1, revision - random.below(5)) } }),
  ];
  return requests[random.below(requests.length)]!();
}

class Member {
  readonly harness = new StoreHarness(OPTIONS);
  counters = new PrefixCounters();
  #scan: Iterator<void> | null = null;

  constructor(prefixes: readonly string[]) {
    this.start(prefixes);
  }

  start(prefixes: readonly string[]): void {
    this.harness.reopen();
    this.counters = new PrefixCounters();
    this.#scan = null;
    this.setRules(prefixes);
    this.harness.store.observeSizes(this.counters);
  }

  setRules(prefixes: readonly string[]): void {
    this.counters.setRules(new Map(prefixes.map((prefix) => [prefix, RULE])));
  }

  scanStep(): void {
    this.#scan ??= this.counters.scan(this.harness.store);
    if (this.#scan.next().done) this.#scan = null;
  }

  apply(request: Request, whilePaused: () => void): void {
    const { store } = this.harness;
    const index = ++this.harness.index;
    const data = etcdserverpb.encodeInternalRaftRequest({
      header: { ID: BigInt(index) },
      ...request,
    });
    const entry = { index, term: 2, type: raftpb.EntryType.EntryNormal, data };
    for (let done = store.startApply(entry, { nowMs: 0 }, () => true); done === null;) {
      whilePaused();
      done = store.resumeApply(() => true);
    }
    store.runCompactionSlice();
  }

  /** Returns the number of counters that were complete. */
  check(): number {
    const { kvs } = this.harness.range("\0", { rangeEnd: "\0" });
    const complete = this.counters.all().filter(({ scanFrom }) => scanFrom === null);
    for (const { prefix, v3 } of complete) {
      const found = kvs.filter(({ key }) => text(key).startsWith(prefix));
      const size = found.reduce((sum, { key, value }) => sum + key.length + value.length, 0);
      assert.deepEqual(v3, { keys: found.length, bytes: size }, `prefix ${JSON.stringify(prefix)}`);
    }
    return complete.length;
  }
}

for (const seed of [1, 2, 3]) {
  test(`the counters equal a full scan after writes, restarts and snapshots (seed ${seed})`, () => {
    const random = new SeededRandom(seed);
    const somePrefixes = () => PREFIXES.filter(() => random.chance(3, 4));
    const member = new Member(PREFIXES);
    const seen = { checks: 0, pauses: 0, partialScans: 0, restarts: 0, snapshots: 0 };
    const maybeScan = () => random.chance(1, 2) && member.scanStep();
    for (let step = 0; step < 500; step++) {
      member.apply(randomRequest(random, member.harness.store.revision), () => {
        seen.pauses++;
        maybeScan();
      });
      maybeScan();
      const counters = member.counters.all();
      if (counters.some(({ scanFrom, prefix }) => scanFrom !== null && scanFrom !== prefix)) {
        seen.partialScans++;
      }
      if (step % 5 === 0) seen.checks += member.check();
      if (step % 40 === 7) member.setRules(somePrefixes());
      if (step % 110 === 60) {
        seen.restarts++;
        member.start(somePrefixes());
      }
      if (step % 170 === 150) {
        seen.snapshots++;
        const leader = new Member([]);
        for (let i = 0; i < 150; i++) leader.apply(randomRequest(random, 1), () => {});
        installSnapshot(member, leader);
      }
    }
    assert.ok(
      Object.values(seen).every((count) => count > 0),
      JSON.stringify(seen),
    );
  });
}

test("a scan continues in the new store if a snapshot replaces the old one", () => {
  const [member, leader] = [new Member(["a", "b"]), new Member([])];
  leader.apply({ put: { key: bytes("b") } }, () => {});
  member.scanStep();
  installSnapshot(member, leader);
  for (let step = 0; step < 4; step++) member.scanStep();
  assert.equal(member.check(), 2);
});

function installSnapshot({ harness }: Member, leader: Member): void {
  const { backend, index } = leader.harness;
  backend.commit();
  harness.store.reload(backend);
  Object.assign(harness, { backend, index });
}

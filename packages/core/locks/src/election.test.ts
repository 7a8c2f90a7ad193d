import assert from "node:assert/strict";
import { test } from "node:test";
import { utf8ToBytes } from "@kvorum/base";
import { settled } from "@kvorum/base/testing";
import {
  campaign,
  currentLeader,
  observeLeaders,
  observeLeadership,
  proclaim,
  resign,
} from "./election.ts";
import { MemoryStore, text } from "./testing/memory-store.ts";

const name = utf8ToBytes("primary");

function setUp() {
  const store = new MemoryStore();
  const calls = store.calls();
  const elect = async (leaseId: bigint, value: string, signal?: AbortSignal) =>
    (await campaign(store.calls(signal), { name, leaseId }, utf8ToBytes(value))).leader;
  const leaderValue = async () => text((await currentLeader(calls, name)).kv.value);
  /** Collects the observed values; null stands for a period without a leader. */
  const observe = (observer: typeof observeLeadership, signal?: AbortSignal) => {
    const values: (string | null)[] = [];
    const finished = (async () => {
      for await (const leader of observer(store.calls(signal), name)) {
        values.push(leader === null ? null : text(leader.kv.value));
      }
    })();
    return { values, finished };
  };
  return { store, calls, elect, leaderValue, observe };
}

test("candidates lead in arrival order, each until it resigns or its lease expires", async () => {
  const { store, calls, elect, leaderValue } = setUp();
  await assert.rejects(leaderValue(), { code: "ElectionNoLeader" });
  const first = await elect(3n, "a");
  const elected: bigint[] = [];
  for (const campaigning of [elect(2n, "b"), elect(1n, "c")]) {
    void campaigning.then(({ lease }) => elected.push(lease));
  }
  await settled();
  assert.deepEqual([await leaderValue(), elected], ["a", []]);
  await resign(calls, first);
  await settled();
  assert.deepEqual([await leaderValue(), elected], ["b", [2n]]);
  store.expireLease(2n);
  await settled();
  assert.deepEqual([await leaderValue(), elected], ["c", [2n, 1n]]);
});

test("a second campaign with the same lease updates the value and keeps the leadership", async () => {
  const { elect, leaderValue } = setUp();
  const first = await elect(1n, "old");
  assert.deepEqual(await elect(1n, "new"), first);
  assert.equal(await leaderValue(), "new");
});

test("a canceled campaign withdraws its key", async () => {
  const { store, elect } = setUp();
  const controller = new AbortController();
  await elect(1n, "a");
  const campaigning = elect(2n, "b", controller.signal);
  await settled();
  controller.abort();
  await assert.rejects(campaigning, { name: "AbortError" });
  assert.deepEqual([store.keys, store.watchedKeys], [["primary/1"], []]);
});

test("a candidate whose lease expired fails with ElectionNotLeader", async () => {
  const { store, calls, elect } = setUp();
  const leader = await elect(1n, "a");
  const campaigning = elect(2n, "b");
  await settled();
  store.expireLease(2n);
  await resign(calls, leader);
  await assert.rejects(campaigning, { code: "ElectionNotLeader" });
});

test("proclaim without a lease ID keeps the key attached to its lease", async () => {
  const { store, calls, elect, leaderValue } = setUp();
  const leader = await elect(1n, "a");
  await proclaim(calls, { ...leader, lease: 0n }, utf8ToBytes("b"));
  assert.equal(store.get("primary/1")?.lease, 1n);
  assert.equal(await leaderValue(), "b");
});

test("a stale leader key can neither proclaim nor resign a later leadership", async () => {
  const { calls, elect, leaderValue } = setUp();
  const stale = await elect(1n, "a");
  await resign(calls, stale);
  await elect(1n, "b");
  await assert.rejects(proclaim(calls, stale, utf8ToBytes("c")), { code: "ElectionNotLeader" });
  await resign(calls, stale);
  assert.equal(await leaderValue(), "b");
});

test("foreign keys under the name are never reported as the leader", async () => {
  const { store, elect, leaderValue, observe } = setUp();
  const { values } = observe(observeLeaders);
  await settled();
  for (let i = 0; i < 25; i++) store.put(`primary/item-${i}`, "foreign");
  await assert.rejects(leaderValue(), { code: "ElectionNoLeader" });
  await elect(1n, "a");
  await settled();
  assert.deepEqual([await leaderValue(), values], ["a", ["a"]]);
});

test("observers receive each leader and proclaimed value, and observeLeadership also reports vacancies", async () => {
  const { store, calls, elect, observe } = setUp();
  const leaders = observe(observeLeaders);
  const leadership = observe(observeLeadership);
  await settled();
  const first = await elect(1n, "a");
  const second = elect(2n, "b");
  await proclaim(calls, first, utf8ToBytes("a2"));
  await settled();
  await resign(calls, first);
  await second;
  await settled();
  store.expireLease(2n);
  await settled();
  assert.deepEqual(leaders.values, ["a", "a2", "b"]);
  assert.deepEqual(leadership.values, [null, "a", "a2", "b", null]);
});

test("an observer continues after a compaction and reports a vacancy only once", async () => {
  const { store, observe } = setUp();
  const { values } = observe(observeLeadership);
  await settled();
  store.put("other");
  store.compact();
  await settled();
  store.put("primary/1", "a", 1n);
  await settled();
  store.expireLease(1n);
  store.put("primary/2", "b", 2n);
  store.compact();
  await settled();
  assert.deepEqual(values, [null, "a", "b"]);
});

test("an observer throws if its caller cancels, and returns if the server cancels", async () => {
  const { store, elect, observe } = setUp();
  const controller = new AbortController();
  await elect(1n, "a");
  const aborted = observe(observeLeaders, controller.signal);
  const canceled = observe(observeLeaders);
  await settled();
  controller.abort();
  await assert.rejects(aborted.finished, { name: "AbortError" });
  store.cancelWatches();
  await canceled.finished;
  assert.deepEqual([canceled.values, store.watchedKeys], [["a"], []]);
});

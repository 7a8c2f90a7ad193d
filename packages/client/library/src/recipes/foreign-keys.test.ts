/** Unrelated keys under a recipe's prefix must not interfere with the recipe. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { settled } from "@kvorum/base/testing";
import type { Store } from "../store.ts";
import { SmallEtcd } from "../testing/small-etcd.ts";
import { Barrier, Rendezvous } from "./barriers.ts";
import { Election } from "./election.ts";
import type { LockHandle } from "./holding.ts";
import { Mutex } from "./mutex.ts";
import { ReadWriteLock } from "./read-write-lock.ts";
import { Semaphore } from "./semaphore.ts";

const recipes: Readonly<Record<string, (store: Store) => Promise<LockHandle>>> = {
  Mutex: (store) => new Mutex(store, "x").acquire(),
  "Mutex.tryAcquire": async (store) => (await new Mutex(store, "x").tryAcquire())!,
  Election: (store) => new Election(store, "x").campaign("me"),
  Barrier: (store) => new Barrier(store, "x").hold(),
  Semaphore: (store) => new Semaphore(store, "x", { permits: 1 }).acquire(),
  ReadWriteLock: (store) => new ReadWriteLock(store, "x").write(),
};

/**
 * Writes more unrelated keys than fit in one read. Some are named like lease IDs, and a nested one
 * has a lease.
 */
async function fill(store: Store): Promise<void> {
  for (let i = 0; i < 30; i++) await store.put(`x/${(2000 + i).toString(16)}`, "a report");
  await store.put("x/reports/2026-12", "a report", { lease: await store.lease(60) });
  await store.bytes().put(Uint8Array.of(0x78, 0x2f, 0xff), Uint8Array.of(0xff));
}

for (const [name, take] of Object.entries(recipes)) {
  test(`${name}: unrelated keys under the prefix do not interfere`, async () => {
    const { store } = new SmallEtcd().connect();
    await fill(store);
    const first = await take(store);
    if (name === "Mutex.tryAcquire") assert.equal(await take(store), null);
    else {
      let hasSecond = false;
      const second = take(store).then((held) => {
        hasSecond = true;
        return held;
      });
      await settled();
      assert.equal(hasSecond, false);
      await first.release();
      await (await second).release();
    }
  });
}

test("Election: the leader is found among unrelated keys", async () => {
  const { store } = new SmallEtcd().connect();
  await fill(store);
  const election = new Election(store, "x");
  assert.equal(await election.leader(), null);
  const observed = election.observe();
  const first = observed.next();
  await settled();
  await store.put("x/notes", "buy milk");
  const leadership = await election.campaign("me");
  assert.equal((await first).value?.value, "me");
  assert.equal((await election.leader())?.value, "me");
  assert.equal((await election.leader())?.key, leadership.key.length > 0 ? keyOf(leadership) : "");
  await observed.return();
  await leadership.release();
});

const keyOf = ({ key }: LockHandle): string => new TextDecoder().decode(key).slice("x/".length);

test("Barrier and Rendezvous count only participants", async () => {
  const { store } = new SmallEtcd().connect();
  await fill(store);
  await new Barrier(store, "x").wait();
  let isComplete = false;
  const meeting = new Rendezvous(store, "x", { count: 2 });
  const one = meeting.enter().then((participation) => {
    isComplete = true;
    return participation;
  });
  await settled();
  assert.equal(isComplete, false);
  const both = await Promise.all([one, meeting.enter()]);
  await Promise.all(both.map((participation) => participation.leave()));
});

test("Barrier.wait() rejects with the reason of its signal", async () => {
  const { store } = new SmallEtcd().connect();
  const gate = new Barrier(store, "gate");
  const held = await gate.hold();
  const giveUp = new AbortController();
  const reason = new Error("enough");
  const waiting = gate.wait({ signal: giveUp.signal });
  await settled();
  giveUp.abort(reason);
  await assert.rejects(waiting, reason);
  await assert.rejects(gate.wait({ signal: giveUp.signal }), reason);
  await held.release();
});

test("Barrier: a waiter proceeds on release, even if the next holder immediately holds it again", async () => {
  const { store } = new SmallEtcd().connect();
  const gate = new Barrier(store, "gate");
  const first = await gate.hold();
  const second = gate.hold();
  await settled();
  const waiting = gate.wait();
  await settled();
  await first.release();
  await waiting;
  await (await second).release();
});

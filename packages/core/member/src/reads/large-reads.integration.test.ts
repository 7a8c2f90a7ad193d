/**
 * End-to-end tests of large reads, on the main thread and on reader threads. They cover slow
 * clients, low memory, cancellations, revoked permissions and replaced stores.
 */

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { SeededRandom } from "@kvorum/base";
import { etcdserverpb, RequestError } from "@kvorum/proto";
import { MemoryBackend } from "@kvorum/storage";
import {
  ALL_KEYS,
  Call,
  fill,
  HEADER,
  nextIteration,
  onDisk,
  onMemory,
  type ReadFixture,
  readFixture,
  replaceStore,
} from "../testing/read-fixture.ts";
import { WINDOW_CHUNKS } from "./limits.ts";

async function filledOnMemory(): Promise<ReadFixture> {
  const fixture = onMemory();
  await fill(fixture, 3000, 3000);
  return fixture;
}

async function filledOnDisk(context: TestContext): Promise<ReadFixture> {
  const fixture = onDisk(context);
  await fill(fixture, 3000, 3000);
  await fixture.startThread();
  return fixture;
}

const kinds = { "main thread": filledOnMemory, "reader threads": filledOnDisk };

for (const [name, open] of Object.entries(kinds)) {
  test(`${name}: responses equal Store.range, however slowly the client reads`, async (context) => {
    const fixture = await open(context);
    for (const request of [{}, { limit: 1500 }, { keysOnly: true }, { sortOrder: 2 }]) {
      const expected = fixture.store.range({
        ...etcdserverpb.createRangeRequest(),
        ...request,
        key: Buffer.from("k"),
        rangeEnd: Buffer.from("l"),
      }).body;
      const call = new Call(100_000);
      const ended = fixture.read(call, request);
      let isDone = false;
      ended.then(
        () => {
          isDone = true;
        },
        () => {},
      );
      while (!isDone) {
        call.drain(400_000);
        await nextIteration();
      }
      assert.equal(await ended, null);
      assert.deepEqual(Buffer.concat(call.received), Buffer.concat([HEADER, expected]));
      assert.equal(fixture.budget.usedBytes, 0);
    }
  });
}

test("a fast reader and a fast client send at most one window per event-loop iteration", async (context) => {
  const fixture = onDisk(context, 3 << 20);
  await fill(fixture, 3000, 3000);
  await fixture.startThread();
  const call = new Call();
  const respondPart = call.respondPart.bind(call);
  call.respondPart = (part) => {
    // Gives the reader time to fetch the next chunk.
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 5);
    return respondPart(part);
  };
  const ended = fixture.read(call);
  while (call.isOpen) {
    const before = call.received.length;
    await nextIteration();
    // The first iteration sends the chunks that were buffered while measuring.
    const limit = before === 0 ? (3 << 20) / fixture.store.readSizes.chunkBytes : WINDOW_CHUNKS;
    assert.ok(call.received.length - before <= limit + 1, `${call.received.length - before} parts`);
  }
  assert.equal(await ended, null);
});

test("short reads start a thread only at a high rate", async (context) => {
  const fixture = onDisk(context);
  await fill(fixture, 3000, 3000);
  for (let i = 0; i < 3; i++) {
    fixture.time.advance(1000);
    assert.equal(await fixture.read(new Call()), null);
  }
  assert.equal(fixture.readers.threadsCount, 0);
  assert.equal(await fixture.read(new Call()), null);
  assert.equal(fixture.readers.threadsCount, 1);
});

test("with little memory the length is measured first, and the records are read again", async (context) => {
  const fixture = onDisk(context, 3 << 20);
  await fill(fixture, 4000, 3000);
  await fixture.startThread();
  const calls = Array.from({ length: 5 }, () => new Call());
  const expected = fixture.store.range({
    ...etcdserverpb.createRangeRequest(),
    key: Buffer.from("k"),
    rangeEnd: Buffer.from("l"),
  }).body;
  const ends = await Promise.all(calls.map((call) => fixture.read(call)));
  assert.deepEqual(ends, [null, null, null, null, null]);
  for (const call of calls) {
    assert.ok(Buffer.concat(call.received).equals(Buffer.concat([HEADER, expected])));
  }
  assert.equal(fixture.budget.usedBytes, 0);
});

test("a canceled read releases its memory at any stage", async () => {
  const fixture = onMemory();
  await fill(fixture, 2000, 2000);
  for (let turns = 0; turns < 12; turns++) {
    const call = new Call(1000);
    fixture.read(call).catch(() => assert.fail("a canceled call must get no response"));
    for (let i = 0; i < turns; i++) await nextIteration();
    call.cancel();
    assert.equal(fixture.budget.usedBytes, 0, `after ${turns} turns`);
  }
  fixture.compact(fixture.store.revision);
  assert.equal(fixture.store.isCompactionDue, false);
});

test("a revoked permission fails the read before its first byte", async () => {
  const fixture = onMemory();
  await fill(fixture, 2000, 2000);
  const call = new Call();
  const error = await fixture.read(call, {}, () => {
    throw new RequestError("AuthOldRevision");
  });
  assert.equal((error as RequestError).code, "AuthOldRevision");
  assert.equal(call.announcedBytes, -1);
});

test("failAll() fails running and waiting reads", async () => {
  const fixture = onMemory(400_000);
  await fill(fixture, 2000, 2000);
  const ended = [
    fixture.read(new Call(10)),
    fixture.read(new Call(10)),
    fixture.read(new Call(10)),
  ];
  fixture.reads.failAll(new RequestError("Stopped"));
  for (const end of ended) assert.equal(((await end) as RequestError).code, "Stopped");
  assert.equal(fixture.budget.usedBytes, 0);
});

test("a read returns the old or the new contents of a replaced store, never a mixture", async () => {
  const readSizes = { sliceKeys: 3, chunkBytes: 100 };
  const seen = new Set<string>();
  for (let turns = 0; turns < 40; turns++) {
    const [fixture, other] = ["old", "new"].map((value) => {
      const one = readFixture(new MemoryBackend(), { readSizes });
      for (let i = 0; i < 40; i++) one.put(`k${i}`, value);
      one.backend.commit();
      return one;
    }) as [ReadFixture, ReadFixture];
    for (let i = 0; i < 5; i++) other.put(`k${i}x`, "new");
    other.backend.commit();
    const call = new Call();
    const ended = fixture.read(call);
    for (let i = 0; i < turns; i++) await nextIteration();
    await replaceStore(fixture, other.backend);
    assert.equal(await ended, null);
    const response = etcdserverpb.decodeRangeResponse(Buffer.concat(call.received));
    const values = new Set(response.kvs.map(({ value }) => Buffer.from(value).toString()));
    assert.equal(values.size, 1, `after ${turns} turns: ${[...values].join(" and ")}`);
    const [value] = [...values];
    assert.equal(response.kvs.length, value === "old" ? 40 : 45);
    assert.equal(response.count, response.kvs.length);
    seen.add(value!);
  }
  assert.deepEqual([...seen].sort(), ["new", "old"], "both cases occurred");
});

test("a compaction during a read does not change its response", async () => {
  const readSizes = { sliceKeys: 3, chunkBytes: 100 };
  for (let turns = 0; turns < 30; turns += 3) {
    const fixture = readFixture(new MemoryBackend(), { readSizes });
    for (let i = 0; i < 40; i++) fixture.put(`k${i}`, "old");
    const { revision } = fixture.store;
    for (let i = 0; i < 40; i++) fixture.put(`k${i}`, "new");
    fixture.backend.commit();
    const call = new Call();
    const ended = fixture.read(call, { revision });
    for (let i = 0; i < turns; i++) await nextIteration();
    fixture.compact(fixture.store.revision);
    const end = await ended;
    assert.equal(end, null);
    const { kvs } = etcdserverpb.decodeRangeResponse(Buffer.concat(call.received));
    assert.equal(kvs.length, 40);
    for (const { value } of kvs) assert.equal(Buffer.from(value).toString(), "old");
    while (fixture.store.runCompactionSlice()) fixture.backend.commit();
    const late = await fixture.read(new Call(), { revision });
    assert.equal((late as RequestError).code, "Compacted");
  }
});

test("revisions that cannot be read fail immediately", async () => {
  const fixture = onMemory();
  await fill(fixture, 10, 10);
  const error = await fixture.read(new Call(), { revision: 1_000_000 });
  assert.equal((error as RequestError).code, "FutureRev");
});

// Transactions ---------------------------------------------------------------------------------

type TxnFields = Parameters<typeof etcdserverpb.encodeTxnRequest>[0];

function startTxn(
  fixture: ReadFixture,
  fields: TxnFields,
  call: Call,
  checkAgain = (): void => {},
) {
  const request = etcdserverpb.decodeTxnRequest(etcdserverpb.encodeTxnRequest(fields));
  const requested = {
    call,
    ends: [] as unknown[],
    revision: 0,
    currentResponse: () => Buffer.concat([HEADER, fixture.store.txnReadOnly(request).body]),
  };
  const header = (revision: number): Uint8Array => {
    requested.revision = revision;
    return HEADER;
  };
  fixture.reads.serve(request, {
    call,
    header,
    checkAgain,
    ended: (end) => requested.ends.push(end),
  });
  return requested;
}

function randomTxn(random: SeededRandom, depth = 0): TxnFields {
  const sometimes = (limit: number): number => (random.below(3) === 0 ? random.below(limit) : 0);
  const range = () => ({
    key: Buffer.from(`k${random.below(30)}`),
    rangeEnd: Buffer.from(["", "k3", "l", "\0"][random.below(4)]!),
    limit: sometimes(20),
    sortOrder: sometimes(3),
    sortTarget: sometimes(5),
    keysOnly: sometimes(2) > 0,
    countOnly: sometimes(2) > 0,
    minModRevision: sometimes(200),
  });
  const ops = () =>
    Array.from({ length: random.below(5) }, () =>
      depth < 2 && random.below(4) === 0
        ? { requestTxn: randomTxn(random, depth + 1) }
        : { requestRange: range() },
    );
  const compare = [{ ...ALL_KEYS, result: random.below(4), version: 0n }];
  return { compare, success: ops(), failure: ops() };
}

test("a transaction reads one revision despite writes, compactions and aborted jobs", async () => {
  for (let seed = 1; seed <= 150; seed++) {
    const random = new SeededRandom(seed);
    const readSizes = { chunkBytes: 256, sliceKeys: 16, smallKeys: 4 };
    const limitBytes = 1000 << random.below(9);
    const fixture = readFixture(new MemoryBackend(), { limitBytes, readSizes });
    await fill(fixture, 60, 40);
    const all = [1, 2, 3].map(() =>
      startTxn(fixture, randomTxn(random), new Call(random.below(900))),
    );
    const expected = new Map<number, Buffer[]>();
    const note = () =>
      expected.set(
        fixture.store.revision,
        all.map((one) => one.currentResponse()),
      );
    const canceled = new Set<Call>();
    note();
    for (let turn = 0; all.some(({ call }) => call.isOpen); turn++) {
      assert.ok(turn < 10_000, `seed ${seed}: no end`);
      const { call } = all[random.below(all.length)]!;
      const event = turn < 60 ? random.below(60) : 60;
      if (event < 8) {
        fixture.put(`k${random.below(70)}`, `turn ${turn}`);
        if (event < 3) fixture.compact(fixture.store.revision);
        fixture.time.advance(100);
        note();
      } else if (event < 10) fixture.jobs.abortAll(new RequestError("Stopped"));
      else if (event === 10 && call.isOpen) {
        canceled.add(call);
        call.cancel();
      } else call.drain(random.below(2000));
      await nextIteration();
    }
    for (const [i, { call, ends, revision }] of all.entries()) {
      assert.deepEqual(ends, canceled.has(call) ? [] : [null], `seed ${seed}`);
      if (canceled.has(call)) continue;
      assert.deepEqual(Buffer.concat(call.received), expected.get(revision)![i], `seed ${seed}`);
    }
    assert.deepEqual(
      [fixture.budget.usedBytes, fixture.budget.waitingCount],
      [0, 0],
      `seed ${seed}`,
    );
  }
});

test("transactions with responses far above the budget wait for it, and stay within it", async (context) => {
  const limitBytes = 600_000;
  const fixture = onDisk(context, limitBytes);
  await fill(fixture, 3000, 3000);
  await fixture.startThread();
  const success = [{ requestRange: ALL_KEYS }, { requestRange: { ...ALL_KEYS, sortOrder: 2 } }];
  const all = [1, 2, 3].map(() => startTxn(fixture, { success }, new Call(1)));
  let mostWaiting = 0;
  while (all.some(({ ends }) => ends.length === 0)) {
    mostWaiting = Math.max(mostWaiting, fixture.budget.waitingCount);
    assert.ok(fixture.budget.usedBytes <= limitBytes);
    for (const { call } of all) call.drain(400_000);
    await nextIteration();
  }
  assert.equal(mostWaiting, 2);
  for (const { call, currentResponse } of all)
    assert.ok(Buffer.concat(call.received).equals(currentResponse()));
  assert.equal(fixture.budget.usedBytes, 0);
});

test("a transaction sends nothing if it loses its permission, its revision is compacted or the member stops", async () => {
  const fixture = await filledOnMemory();
  fixture.compact(10);
  const success = [{ requestRange: ALL_KEYS }, { requestRange: ALL_KEYS }];
  const stopped = startTxn(fixture, { success }, new Call());
  fixture.reads.failAll(new RequestError("Stopped"));
  const rejected = startTxn(fixture, { success }, new Call(), () => {
    throw new RequestError("AuthOldRevision");
  });
  const old = startTxn(
    fixture,
    { success: [{ requestRange: { ...ALL_KEYS, revision: 5 } }] },
    new Call(),
  );
  const all = [stopped, rejected, old];
  while (all.some(({ ends }) => ends.length === 0)) await nextIteration();
  const codes = all.flatMap(({ ends }) => ends.map((error) => (error as RequestError).code));
  assert.deepEqual(codes, ["Stopped", "AuthOldRevision", "Compacted"]);
  for (const { call } of all) assert.equal(call.announcedBytes, -1);
  assert.equal(fixture.budget.usedBytes, 0);
});

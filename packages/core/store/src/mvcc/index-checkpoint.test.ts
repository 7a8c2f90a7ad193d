import assert from "node:assert/strict";
import { test } from "node:test";
import { bytesToLatin1, crc32c, finishSteps, SeededRandom } from "@kvorum/base";
import type { MemoryBackend } from "../testing/memory-backend.ts";
import { finish, StoreHarness } from "../testing/store-harness.ts";
import { loadIndexCheckpoint } from "./index-checkpoint.ts";

const SEED = 11_4;

/** Returns everything a client can read, at a sample of the uncompacted revisions. */
function contents(h: StoreHarness): string[] {
  const lines = [`revision ${h.store.revision} compacted ${h.store.compactRevision}`];
  lines.push(`digest ${h.store.digest(h.store.revision)}`);
  const from = Math.max(1, h.store.compactRevision);
  const step = Math.max(1, Math.floor((h.store.revision - from) / 6));
  for (let revision = from; revision <= h.store.revision; revision += step) {
    const response = h.range("\0", { rangeEnd: "\0", revision });
    for (const kv of response.kvs) {
      const { key, createRevision, modRevision, version, lease } = kv;
      lines.push(
        [revision, bytesToLatin1(key), createRevision, modRevision, version, lease].join(),
      );
    }
    const keys = h.range("\0", { rangeEnd: "\0", revision, keysOnly: true }).kvs;
    lines.push(keys.map((kv) => `${kv.createRevision}.${kv.modRevision}.${kv.version}`).join());
  }
  return lines;
}

function pages(backend: MemoryBackend): Uint8Array[] {
  const keys: Uint8Array[] = [];
  backend.scan("kvorum", { start: new Uint8Array(0), end: null }, (key) => {
    keys.push(key);
    return true;
  });
  return keys;
}

function randomStep(h: StoreHarness, random: SeededRandom): void {
  const key = `/registry/${random.below(4)}/${random.below(400)}`;
  const kind = random.below(20);
  if (kind < 13) h.put(key, "value");
  else if (kind < 15) h.put(key, "leased", { lease: -5n });
  else if (kind < 19) h.delete(key, random.chance(1, 8) ? `${key}~` : "");
  else
    h.txn({
      success: [
        { requestPut: { key: Buffer.from(`${key}/a`) } },
        { requestPut: { key: Buffer.from(`${key}/b`) } },
      ],
    });
}

function used(h: StoreHarness): boolean {
  return (
    finishSteps(loadIndexCheckpoint(h.backend, { crc32c, hashSeed: 0, compactRevision: -1 })) !==
    null
  );
}

test("loading an index checkpoint yields the same store as scanning the records", () => {
  const random = new SeededRandom(SEED);
  const h = new StoreHarness();
  h.grant(-5n);
  for (let round = 0; round < 6; round++) {
    for (let i = 0; i < 400; i++) randomStep(h, random);
    finish(h.store.writeIndexCheckpoint());
    assert.equal(h.store.checkpointRevision, h.store.revision);
    const atCheckpoint = h.store.revision;
    // Write more keys after the checkpoint. Some rounds also compact at a revision below or above
    // the checkpoint's revision.
    for (let i = 0; i < round * 30; i++) randomStep(h, random);
    if (round % 2 === 1) h.compact(atCheckpoint - 50 + round * 10);
    const expected = contents(h);
    h.reopen();
    assert.equal(h.store.checkpointRevision, atCheckpoint, `seed ${SEED}, round ${round}`);
    assert.deepEqual(contents(h), expected, `seed ${SEED}, round ${round}`);
    const keys = h.store.keysCount;
    for (const key of pages(h.backend)) h.backend.delete("kvorum", key);
    h.reopen();
    assert.equal(h.store.checkpointRevision, 0);
    assert.deepEqual(contents(h), expected, `seed ${SEED}, round ${round}, without checkpoint`);
    assert.equal(h.store.keysCount, keys);
  }
});

test("loading an index checkpoint drops revisions deleted by a later compaction", () => {
  const h = new StoreHarness();
  for (let i = 0; i < 300; i++) h.put(`k${i}`, "v");
  h.delete("k", "l");
  h.put("left", "v");
  finish(h.store.writeIndexCheckpoint());
  h.compact(h.store.revision);
  const loaded = finishSteps(
    loadIndexCheckpoint(h.backend, {
      crc32c,
      hashSeed: 0,
      compactRevision: h.store.compactRevision,
    }),
  );
  assert.deepEqual([loaded!.index.keysCount, loaded!.index.historyCount], [1, 0]);
  h.reopen();
  assert.deepEqual(h.list("\0", { rangeEnd: "\0" }), ["left=v@303"]);
});

test("an index checkpoint preserves key counts at earlier revisions", () => {
  const h = new StoreHarness();
  h.put("last", "v"); // 2
  h.put("first", "v"); // 3
  h.put("early", "v"); // 4
  h.put("last", "w"); // 5
  h.delete("first"); // 6
  h.put("zero", "v"); // 7
  h.put("last", "x"); // 8
  h.put("alone", "v"); // 9
  h.put("zero", "w"); // 10
  const counts = (): number[] => {
    const options = { rangeEnd: "\0", countOnly: true };
    return [2, 3, 4, 5, 6, 7, 8, 9, 10].map(
      (revision) => h.range("\0", { ...options, revision }).count,
    );
  };
  const expected = [1, 2, 3, 3, 2, 3, 3, 4, 4];
  assert.deepEqual(counts(), expected);
  h.put("a", "v"); // 11
  finish(h.store.writeIndexCheckpoint());
  h.reopen();
  assert.equal(h.store.checkpointRevision, 11);
  assert.deepEqual(counts(), expected);
});

test("an index checkpoint is ignored after a compaction past its revision, which hides deletions", () => {
  const h = new StoreHarness();
  h.put("deleted", "v"); // 2
  h.put("left", "v"); // 3
  finish(h.store.writeIndexCheckpoint());
  h.delete("deleted"); // 4
  h.put("left", "w"); // 5
  h.compact(5);
  h.reopen();
  assert.equal(h.store.checkpointRevision, 0);
  assert.deepEqual(h.list("\0", { rangeEnd: "\0" }), ["left=w@5"]);
  assert.equal(h.store.keysCount, 1);
});

test("writeIndexCheckpoint() allows store operations between its slices", () => {
  const random = new SeededRandom(SEED);
  const h = new StoreHarness();
  h.grant(-5n);
  const long = "x".repeat(500);
  for (let i = 0; i < 600; i++) h.put(`${random.nextUint32()}${long}`, "v");
  let slices = 0;
  for (const job = h.store.writeIndexCheckpoint(); job.next().done !== true; slices++) {
    for (let i = 0; i < 40; i++) randomStep(h, random);
    h.put(`1${slices}`, "before the page");
    h.put(`y${slices}`, "behind it");
    if (slices === 2) h.compact(500);
  }
  assert.ok(slices >= 2, `${slices} slices`);
  assert.ok(h.store.checkpointRevision < h.store.revision);
  const expected = contents(h);
  h.reopen();
  assert.ok(h.store.checkpointRevision > 0);
  assert.deepEqual(contents(h), expected);
});

test("a key with very many revisions is written in slices, with changes in between", () => {
  const random = new SeededRandom(SEED);
  for (const compacted of [0, 200, 8990]) {
    const h = new StoreHarness();
    h.put("before", "v");
    while (h.store.revision < 9000) {
      if (random.chance(1, 50)) h.delete("often");
      else h.put("often", "v");
    }
    h.put("often", "v");
    h.put("then", "v");
    let largest = 0;
    const put = h.backend.put.bind(h.backend);
    h.backend.put = (bucket, key, value) => {
      if (bucket === "kvorum") largest = Math.max(largest, value.length);
      put(bucket, key, value);
    };
    let slices = 0;
    for (const job = h.store.writeIndexCheckpoint(); job.next().done !== true; slices++) {
      h.put("often", "w");
      if (slices === 1 && compacted > 0) h.compact(compacted);
    }
    assert.ok(largest < 70_000, `a page of ${largest} bytes`);
    assert.ok(slices >= (compacted > 8000 ? 1 : 3), `${slices} slices`);
    const expected = contents(h);
    h.reopen();
    assert.ok(h.store.checkpointRevision > 0, `compacted at ${compacted}`);
    assert.deepEqual(contents(h), expected, `seed ${SEED}, compacted at ${compacted}`);
    finish(h.store.writeIndexCheckpoint());
    const { historyCount } = finishSteps(
      loadIndexCheckpoint(h.backend, {
        crc32c,
        hashSeed: 0,
        compactRevision: h.store.compactRevision,
      }),
    )!.index;
    for (const key of pages(h.backend)) h.backend.delete("kvorum", key);
    h.reopen();
    finish(h.store.writeIndexCheckpoint());
    const options = { crc32c, hashSeed: 0, compactRevision: h.store.compactRevision };
    assert.equal(
      finishSteps(loadIndexCheckpoint(h.backend, options))!.index.historyCount,
      historyCount,
    );
  }
});

test("a key compacted away while its checkpoint is being written is not restored", () => {
  const h = new StoreHarness();
  for (let i = 0; i < 5000; i++) h.put("often", "v");
  h.delete("often");
  h.put("left", "v");
  h.put("later", "v");
  const job = h.store.writeIndexCheckpoint();
  job.next();
  job.next();
  h.compact(h.store.revision - 1);
  h.put("often", "again");
  finish(job);
  const expected = contents(h);
  h.reopen();
  assert.ok(h.store.checkpointRevision > 0);
  assert.deepEqual(contents(h), expected);
});

test("an unfinished checkpoint leaves the previous checkpoint in effect", () => {
  const h = new StoreHarness();
  const long = "x".repeat(1000);
  for (let i = 0; i < 300; i++) h.put(`${i}${long}${i}`, "v");
  finish(h.store.writeIndexCheckpoint());
  const { checkpointRevision } = h.store;
  h.put("later", "v");
  const abandoned = h.store.writeIndexCheckpoint();
  abandoned.next();
  abandoned.next();
  h.reopen();
  assert.equal(h.store.checkpointRevision, checkpointRevision);
  assert.deepEqual(h.list("later"), ["later=v@302"]);
  const first = h.store.writeIndexCheckpoint();
  first.next();
  finish(h.store.writeIndexCheckpoint());
  assert.equal(first.next().done, true, "a later checkpoint cancels it");
  assert.equal(h.store.checkpointRevision, h.store.revision);
  h.reopen();
  assert.equal(h.store.checkpointRevision, h.store.revision);
});

test("a corrupt checkpoint is ignored, whichever byte is corrupt", () => {
  const random = new SeededRandom(SEED);
  const h = new StoreHarness();
  h.grant(-5n);
  for (let i = 0; i < 200; i++) randomStep(h, random);
  h.store.setConfState({ voters: [1n], learners: [] });
  finish(h.store.writeIndexCheckpoint());
  assert.ok(used(h));
  for (const key of pages(h.backend)) {
    const value = h.backend.get("kvorum", key)!;
    for (let i = 0; i < 60; i++) {
      const damaged = value.slice();
      damaged[random.below(damaged.length)]! ^= 1 << random.below(8);
      h.backend.put("kvorum", key, damaged);
      assert.ok(!used(h), `seed ${SEED}`);
    }
    h.backend.put("kvorum", key, value.subarray(0, value.length - 1));
    assert.ok(!used(h));
    h.backend.delete("kvorum", key);
    assert.ok(!used(h));
    h.backend.put("kvorum", key, value);
  }
  assert.ok(used(h));
});

test("an empty store has a checkpoint with no pages", () => {
  const h = new StoreHarness();
  finish(h.store.writeIndexCheckpoint());
  h.reopen();
  assert.equal(h.store.checkpointRevision, 1);
  assert.equal(h.store.keysCount, 0);
});

test("each checkpoint step reads at most one page of an earlier checkpoint", () => {
  const h = new StoreHarness();
  for (let i = 0; i < 20_000; i++) h.put(`/registry/${i}`, "");
  let visited = 0;
  const { backend } = h;
  const scan = backend.scan.bind(backend);
  backend.scan = (bucket, range, visit) =>
    scan(bucket, range, (key, value) => {
      visited++;
      return visit(key, value);
    });
  // The second checkpoint is abandoned, so that the third checkpoint finds leftover pages from the
  // second.
  for (const steps of [Number.POSITIVE_INFINITY, 5, Number.POSITIVE_INFINITY]) {
    const writing = h.store.writeIndexCheckpoint();
    for (let step = 0; step < steps; step++) {
      visited = 0;
      if (writing.next().done === true) break;
      assert.ok(visited <= 1, `${visited} pages in step ${step}`);
    }
    assert.ok(visited <= 1, `${visited} pages in the last step`);
  }
  assert.ok(pages(backend).length > 2);
  assert.ok(used(h));
});

/** Flips a bit in each kind of field of a store. Every read must be correct or report the corruption. */

import assert from "node:assert/strict";
import * as fs from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";
import { promisify } from "node:util";
import { CorruptionError, EMPTY_BYTES, finishSteps, SeededRandom, utf8ToBytes } from "@kvorum/base";
import { unreferencedTimers as timers } from "@kvorum/base/system";
import { temporaryDirectory, testSeeds } from "@kvorum/base/testing";
import { etcdserverpb } from "@kvorum/proto";
import { Store, scrubRecords } from "@kvorum/store";
import { fastCrc32c } from "../checksum.ts";
import { BboltStream } from "../import-export/bbolt-export.ts";
import { ALWAYS_VERIFIED_BYTES } from "../limits.ts";
import { pageBytesOf, verifyFile } from "../testing/lmdb-files.ts";
import { type BucketName, bucketNames, revisionKey } from "./buckets.ts";
import { LmdbBackend } from "./lmdb-backend.ts";
import { BRANCH_PAGE, childPage, LARGE_VALUE, nodeOffset, SUBTREE } from "./lmdb-format.ts";
import { LMDB_FILE } from "./lmdb-store-files.ts";

const root = temporaryDirectory({ after });

const REVISIONS = 300;
const keyAt = (main: number) => revisionKey({ main, sub: 0, tombstone: false });
const nameAt = (i: number) => utf8ToBytes(`v2/${i}`.padEnd(i === 7 ? 3000 : 0));
const newDirectory = () => fs.mkdtempSync(join(root, "store-"));
const open = (directory: string) =>
  LmdbBackend.open({ directory, timers, isSynced: false, onFailure() {} });
const flush = (backend: LmdbBackend) => promisify(backend.flush.bind(backend))();

async function fill(backend: LmdbBackend) {
  for (let i = 1; i <= REVISIONS; i++) {
    backend.putRevision(i, 0, i % 7 === 0, new Uint8Array(i % 20 === 0 ? 5000 : 99).fill(i));
    for (const bucket of i < 10 ? bucketNames : (["lease", "kvorum"] as const)) {
      if (bucket !== "key") backend.put(bucket, nameAt(i), new Uint8Array(20).fill(i));
    }
    if (i % 10 === 0) await flush(backend);
  }
  // A corrupt meta page can select the previous commit, which the log then brings up to date.
  backend.put("meta", nameAt(1), new Uint8Array(20).fill(1));
  await flush(backend);
}

/** Each read returns a checksum of its result. */
function* readsOf(backend: LmdbBackend): Generator<() => number | Promise<number>> {
  const scan = (bucket: BucketName, start: Uint8Array, end: Uint8Array | null) => () => {
    let sum = 0;
    backend.scan(bucket, { start, end }, (key, value) => {
      sum = fastCrc32c(value, fastCrc32c(key, sum));
      return true;
    });
    return sum;
  };
  for (let i = 1; i <= REVISIONS; i++) yield scan("key", keyAt(i), keyAt(i + 2));
  for (const bucket of bucketNames) yield scan(bucket, nameAt(1), nameAt(8));
  for (let i = 1; i < 10; i++)
    yield () => fastCrc32c(backend.get("auth", nameAt(i)) ?? EMPTY_BYTES, 0);
  yield () => {
    const range = { start: keyAt(0), end: keyAt(REVISIONS + 1) };
    const limits = { maxRecords: Infinity, maxBytes: Infinity };
    const hash = backend.checksumCommitted({
      ...range,
      ...limits,
      checksum: 0,
      includes: () => true,
    });
    return hash?.checksum ?? scan("key", range.start, range.end)();
  };
  yield async () => {
    const view = backend.openView();
    try {
      const stream = await BboltStream.open({ view, timers, path: "export" });
      const bytes = new Uint8Array(stream.sizeBytes);
      stream.read(bytes);
      return fastCrc32c(bytes, 0);
    } finally {
      view.close();
    }
  };
}

/** Returns the locations of the fields of the last commit, by kind. See lmdb-format.ts. */
function fieldsOf(file: Buffer) {
  const pageBytes = pageBytesOf(file);
  const fields = new Map<string, [at: number, length: number][]>();
  const add = (kind: string, start: number, layout: Record<string, [number, number]>) => {
    for (const [name, [at, length]] of Object.entries(layout)) {
      fields.set(`${kind} ${name}`, [
        ...(fields.get(`${kind} ${name}`) ?? []),
        [start + at, length],
      ]);
    }
  };
  const addTree = (tree: string, at: number) => {
    add(tree, at, { flags: [4, 2], depth: [6, 1], count: [32, 2], root: [40, 1] });
    if (file[at + 6] !== 0) addPage(tree, file.readUInt32LE(at + 40) * pageBytes);
  };
  const addPage = (tree: string, start: number) => {
    const isBranch = file[start + 18] === BRANCH_PAGE;
    const kind = `${tree} ${isBranch ? "branch" : "leaf"}`;
    const tableBytes = file.readUInt16LE(start + 20);
    add(kind, start, {
      header: [0, 20],
      count: [20, 1],
      lowest: [22, 2],
      offsets: [24, tableBytes],
    });
    for (let node = 0; node < tableBytes / 2; node++) {
      const at = nodeOffset(file, start, node);
      const value = at + 8 + file.readUInt16LE(at + 6);
      add(kind, at, { "child or size": [0, 1], flags: [4, 2], "key size": [6, 2] });
      if (value > at + 8) add(kind, at, { key: [8, value - at - 8], revision: [15, 1] });
      if (isBranch) addPage(tree, childPage(file, at) * pageBytes);
      else if (file[at + 4] === SUBTREE)
        addTree(file.toString("latin1", at + 8, value) === "key\0" ? "key" : "other", value);
      else if (file[at + 4] === LARGE_VALUE) {
        add(kind, value, { reference: [0, 24] });
        add(`${tree} overflow`, file.readUInt32LE(value) * pageBytes, {
          header: [0, 24],
          value: [24, 2000],
        });
      } else add(kind, value, { value: [0, file.readUInt32LE(at)] });
    }
  };
  const meta = file.readUInt32LE(152) > file.readUInt32LE(pageBytes + 152) ? 0 : pageBytes;
  add("meta", meta, { header: [0, 32], "last page": [144, 2], transaction: [152, 1] });
  addTree("free list", meta + 48);
  addTree("directory", meta + 96);
  return fields;
}

async function orCorrupt<Result>(what: string, read: () => Result) {
  try {
    return await read();
  } catch (error) {
    assert.ok(error instanceof CorruptionError, `${what}: ${error}`);
    return null;
  }
}

for (const isLarge of [false, true]) {
  test(`a flipped bit never changes a result of a ${isLarge ? "large" : "small"} store`, async () => {
    const original = open(newDirectory());
    await fill(original);
    const expected = await Promise.all([...readsOf(original)].map((read) => read()));
    finishSteps(scrubRecords(original, REVISIONS - 5));
    await original.close();
    const intact = fs.readFileSync(original.path);
    for (const seed of testSeeds("1-4")) {
      const random = new SeededRandom(seed);
      for (const [kind, locations] of fieldsOf(intact)) {
        const what = `seed ${seed}, ${kind}`;
        const [at, length] = random.pick(locations);
        const content = Buffer.from(intact);
        content[at + random.below(length)]! ^= 1 << random.below(8);
        const directory = newDirectory();
        fs.writeFileSync(join(directory, LMDB_FILE), content);
        if (isLarge) fs.truncateSync(join(directory, LMDB_FILE), 2 * ALWAYS_VERIFIED_BYTES);
        const backend = await orCorrupt(what, () => open(directory));
        if (backend !== null) {
          let result: number | null = null;
          for (const [i, read] of [...readsOf(backend)].entries()) {
            result = await orCorrupt(what, read);
            assert.equal(result ?? expected[i], expected[i], `${what}, read ${i}`);
          }
          // The scrub and the next startup must find whatever stopped the export.
          if (result === null) {
            assert.throws(
              () => finishSteps(scrubRecords(backend, REVISIONS)),
              CorruptionError,
              what,
            );
            assert.throws(() => verifyFile(backend.path, "data"), CorruptionError, what);
          }
          await backend.close();
        }
        fs.rmSync(directory, { recursive: true });
      }
    }
  });
}

test("a branch pointer that changes in an open store never hides an event", async () => {
  const backend = open(newDirectory());
  const store = Store.open({
    backend,
    crc32c: fastCrc32c,
    minLeaseTtlSeconds: 2,
    quotaBackendBytes: 0,
  });
  // The view prevents the reuse of pages, so that outdated copies remain.
  const view = backend.openView();
  for (let index = 1; index <= 30; index++) {
    const success = Array.from({ length: index === 15 ? 40 : 1 + (index % 3) }, (_, i) => ({
      requestPut: { key: nameAt(10 + i), value: new Uint8Array(300) },
    }));
    const data = etcdserverpb.encodeInternalRaftRequest({ header: { ID: 1n }, txn: { success } });
    store.apply({ index, term: 2, type: 0, data }, { nowMs: 0 });
    await flush(backend);
  }
  view.close();
  const read = (fromRevision: number) => {
    const events: string[] = [];
    const range = { fromRevision, beforeRevision: store.revision + 1 };
    store.history.scanEvents(range, ({ revision, sub }) => events.push(`${revision}.${sub}`) < 45);
    return `${events}`;
  };
  const expected = [1, 10, 16, 20, 31].map((from) => [from, read(from)] as const);
  const intact = fs.readFileSync(backend.path);
  const file = fs.openSync(backend.path, "r+");
  for (const [at] of fieldsOf(intact).get("key branch child or size")!) {
    for (let page = 0; page < 256; page++) {
      fs.writeSync(file, Uint8Array.of(page), 0, 1, at);
      for (const [from, events] of expected) {
        const what = `page ${page} instead of ${intact[at]}, from revision ${from}`;
        assert.equal((await orCorrupt(what, () => read(from))) ?? events, events, what);
      }
    }
    fs.writeSync(file, intact, at, 1, at);
  }
  fs.closeSync(file);
  await backend.close();
});

test("pages that LMDB has split, merged and overwritten pass the layout check", async () => {
  for (const seed of testSeeds("1-2")) {
    const random = new SeededRandom(seed);
    const backend = open(newDirectory());
    for (let round = 0; round < 40; round++) {
      for (let i = 0; i < 500; i++) {
        const id = random.below(3000);
        const key = utf8ToBytes(`${id}`.padEnd(id % 11 === 0 ? id : id % 50));
        if (random.below(20) < round % 20) backend.delete("lease", key);
        else backend.put("lease", key, new Uint8Array(random.below(random.pick([9, 200, 9000]))));
      }
      await flush(backend);
      if (round === 25) await backend.defragment();
      assert.doesNotThrow(() => verifyFile(backend.path, "records"), `seed ${seed}`);
    }
    await backend.close();
  }
});

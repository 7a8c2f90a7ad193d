import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { CorruptionError, crc32c, SeededRandom } from "@kvorum/base";
import { FakeTime } from "@kvorum/base/testing";
import type { ChecksumSlice } from "@kvorum/store";
import { readUint64, revisionKey } from "./buckets.ts";
import { LmdbBackend } from "./lmdb-backend.ts";
import { LMDB_FILE } from "./lmdb-store-files.ts";

const keyOf = (main: number, tombstone = false) => revisionKey({ main, sub: 0, tombstone });
const flush = (backend: LmdbBackend) => new Promise((resolve) => backend.flush(resolve));

function fixture(context: TestContext) {
  const directory = mkdtempSync(join(tmpdir(), "kvorum-checksums-"));
  context.after(() => rmSync(directory, { recursive: true }));
  const open = () =>
    LmdbBackend.open({ directory, timers: new FakeTime(), isSynced: false, onFailure: () => {} });
  return { open, path: join(directory, LMDB_FILE) };
}

function slice(fields: Partial<ChecksumSlice>): ChecksumSlice {
  const limits = { maxRecords: 1000, maxBytes: 1 << 30 };
  return {
    start: keyOf(0),
    end: keyOf(1e6),
    checksum: 5,
    includes: () => true,
    ...limits,
    ...fields,
  };
}

/** Computes the checksum of a range from the bytes that `scan` returns. */
function scanned(backend: LmdbBackend, { start, end, checksum, includes }: ChecksumSlice): number {
  let result = checksum;
  backend.scan("key", { start, end }, (key, value) => {
    if (includes(readUint64(key, 0), 0, key.length > 17, () => value))
      result = crc32c(value, crc32c(key, result));
    return true;
  });
  return result;
}

test("checksumCommitted() matches a scan, while other scans and commits run between slices", async (t) => {
  const seed = 11;
  const random = new SeededRandom(seed);
  const backend = fixture(t).open();
  assert.deepEqual(backend.checksumCommitted(slice({})), { checksum: 5, next: null });
  for (let main = 1; main <= 3000; main++) {
    const length = main % 500 === 0 ? 70_000 : random.below(main % 9 === 0 ? 3000 : 300);
    backend.putRevision(main, 0, main % 7 === 0, random.bytes(length));
  }
  await flush(backend);
  const whole = slice({
    end: keyOf(2900),
    maxRecords: 40,
    maxBytes: 15_000,
    includes: (main, _sub, isTombstone, value) =>
      main % 5 !== 0 && value().length % 11 !== (isTombstone ? 3 : 4),
  });
  const expected = scanned(backend, whole);
  let { checksum } = whole;
  let removable = 5;
  for (let start: Uint8Array | null = whole.start; start !== null;) {
    ({ checksum, next: start } = backend.checksumCommitted({ ...whole, start, checksum })!);
    if (random.below(5) === 0) backend.checksumCommitted(slice({ maxRecords: 1 }));
    if (random.below(5) > 0) continue;
    // Delete excluded records all over the tree. Repeated commits reuse the freed pages.
    for (let commits = 0; commits < 4; commits++, removable += 5) {
      for (let main = removable; main < 3000; main += 500) backend.delete("key", keyOf(main));
      await flush(backend);
    }
  }
  assert.equal(checksum, expected, `seed ${seed}`);
  await backend.close();
});

test("checksumCommitted() stops at its limits and before an uncommitted change", async (t) => {
  const backend = fixture(t).open();
  for (let main = 1; main <= 20; main++) backend.putRevision(main, 0, false, new Uint8Array(100));
  await flush(backend);
  const assertStops = (fields: Partial<ChecksumSlice>, main: number): void => {
    const checksum = scanned(backend, slice({ ...fields, end: keyOf(main) }));
    assert.deepEqual(backend.checksumCommitted(slice(fields)), { checksum, next: keyOf(main) });
  };
  assertStops({ maxRecords: 3 }, 4);
  assertStops({ maxBytes: 450 }, 6);
  backend.putRevision(21, 0, false, new Uint8Array(1));
  assertStops({}, 21);
  const flushed = flush(backend);
  backend.delete("key", keyOf(10));
  assertStops({}, 10);
  assertStops({ start: keyOf(11) }, 21);
  assert.equal(backend.checksumCommitted(slice({ start: keyOf(10) })), null);
  await flushed;
  await backend.close();
});

for (const valueBytes of [100, 10_000]) {
  test(`checksumCommitted() detects a corrupt value of ${valueBytes} bytes`, async (t) => {
    const { open, path } = fixture(t);
    const random = new SeededRandom(1);
    const values = Array.from({ length: 100 }, () => random.bytes(valueBytes));
    const writer = open();
    for (const [i, value] of values.entries()) writer.putRevision(i + 1, 0, false, value);
    await writer.close();
    const file = readFileSync(path);
    for (let at = file.indexOf(values[50]!); at >= 0; at = file.indexOf(values[50]!, at)) {
      file[at + 20]! ^= 1;
    }
    writeFileSync(path, file);
    const backend = open();
    assert.equal(backend.checksumCommitted(slice({})), null);
    assert.equal(backend.checksumCommitted(slice({ includes: () => false })), null);
    assert.throws(() => scanned(backend, slice({})), CorruptionError);
    await backend.close();
  });
}

import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { CorruptionError, EMPTY_BYTES, SeededRandom } from "@kvorum/base";
import { FakeTime } from "@kvorum/base/testing";
import type { Backend, ScanRange } from "./backend-port.ts";
import { revisionKey } from "./buckets.ts";
import { LmdbBackend } from "./lmdb-backend.ts";
import { LMDB_FILE } from "./lmdb-store-files.ts";

const WHOLE = { start: EMPTY_BYTES, end: null };
const keyOf = (main: number): Uint8Array => revisionKey({ main, sub: 0, tombstone: false });
const flush = (backend: Backend) => new Promise((resolve) => backend.flush(resolve));

function fixture(context: TestContext) {
  const directory = mkdtempSync(join(tmpdir(), "kvorum-cursor-"));
  context.after(() => rmSync(directory, { recursive: true }));
  const open = () => LmdbBackend.open({ directory, timers: new FakeTime(), onFailure: () => {} });
  return { open, path: join(directory, LMDB_FILE) };
}

function scan(source: Pick<Backend, "scan">, range: ScanRange): Buffer {
  const parts: Buffer[] = [];
  source.scan("key", range, (key, value) => parts.push(Buffer.from(key), Buffer.from(value)) > 0);
  return Buffer.concat(parts);
}

test("scans of a fragmented tree return each range exactly, also through an older view", async (t) => {
  const seed = 7;
  const random = new SeededRandom(seed);
  const backend = fixture(t).open();
  const records = new Map<number, Uint8Array>();
  const expected = (from: number, to: number): Buffer =>
    Buffer.concat(
      [...records].flatMap(([main, value]) =>
        main >= from && main < to ? [keyOf(main), value] : [],
      ),
    );
  assert.equal(scan(backend, WHOLE).length, 0);
  // Enough records for three levels, with empty values and values in overflow pages.
  for (let main = 1; main <= 6000; main++) {
    const value = random.bytes(
      main % 500 === 0 ? 70_000 : random.below(main % 9 === 0 ? 3000 : 300),
    );
    records.set(main, value);
    backend.putRevision(main, 0, false, value);
    if (main === 3 || main % 1000 === 0) await flush(backend);
    if (main === 3) assert.ok(scan(backend, WHOLE).equals(expected(0, 4)));
  }
  const view = backend.openView();
  const before = expected(0, 6001);
  for (let round = 0; round < 3; round++) {
    for (const main of records.keys()) {
      if (random.below(3) > 0) continue;
      records.delete(main);
      backend.delete("key", keyOf(main));
    }
    await flush(backend);
    assert.ok(scan(backend, WHOLE).equals(expected(0, 6001)), `seed ${seed}`);
    for (let i = 0; i < 100; i++) {
      const from = random.below(6100);
      const to = from + random.below(60);
      const found = scan(backend, { start: keyOf(from), end: keyOf(to) });
      assert.ok(found.equals(expected(from, to)), `seed ${seed}, revisions ${from} to ${to}`);
    }
  }
  assert.ok(scan(view, WHOLE).equals(before));
  view.close();
  await backend.close();
});

for (const valueBytes of [100, 10_000]) {
  test(`a scan stops at the corrupt record among values of ${valueBytes} bytes`, async (t) => {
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
    let visited = 0;
    assert.throws(() => backend.scan("key", WHOLE, () => ++visited > 0), CorruptionError);
    assert.equal(visited, 50);
    await backend.close();
  });
}

/** Checks that records copied in bulk directly from the file's pages match what LMDB returns. */

import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { CorruptionError, SeededRandom } from "@kvorum/base";
import { FakeTime } from "@kvorum/base/testing";
import type { RevisionsView } from "./backend-port.ts";
import { CheckedCopies } from "./checked-copies.ts";
import { LmdbBackend } from "./lmdb-backend.ts";
import { LmdbRevisions } from "./lmdb-revisions.ts";
import { LMDB_FILE } from "./lmdb-store-files.ts";
import { recordChecksum } from "./stored-value.ts";

type Revision = readonly [main: number, sub: number];

function freshDirectory(context: TestContext): string {
  const directory = mkdtempSync(join(tmpdir(), "kvorum-pages-"));
  context.after(() => rmSync(directory, { recursive: true }));
  return directory;
}

/** Writes records with sizes from `sizeOf`, including some tombstones, in several commits. */
async function fill(
  directory: string,
  random: SeededRandom,
  options: { count: number; sizeOf: () => number },
): Promise<Revision[]> {
  const onFailure = (error: Error): void => {
    throw error;
  };
  const backend = LmdbBackend.open({ directory, timers: new FakeTime(), onFailure });
  const revisions: Revision[] = [];
  for (let main = 2; revisions.length < options.count; main++) {
    const changes = 1 + random.below(random.below(10) === 0 ? 100 : 2);
    for (let sub = 0; sub < changes; sub++) {
      backend.putRevision(main, sub, false, random.bytes(options.sizeOf()));
      revisions.push([main, sub]);
    }
    backend.putRevision(main, changes, true, random.bytes(10));
    if (main % 500 === 0) await new Promise((resolve) => backend.flush(resolve));
  }
  await backend.close();
  return revisions;
}

/**
 * Copies the records the way a response is built, with a short prefix before each record. Returns
 * null if checksum verification fails.
 */
function copyAll(view: RevisionsView, revisions: readonly Revision[]): Buffer[] | null {
  const copies = view.copies!;
  const target = new Uint8Array(1 << 18);
  const results: Buffer[] = [];
  let at = 0;
  for (const [main, sub] of revisions) {
    const length = copies.find(main, sub);
    assert.ok(length >= 0, `no record ${main}.${sub}`);
    if (at + 3 + length > target.length) {
      if (!copies.areRight()) return null;
      at = 0;
    }
    target.fill(length, at, at + 3);
    copies.copyFound(target, at + 3);
    results.push(Buffer.from(target.slice(at + 3, at + 3 + length)));
    at += 3 + length;
  }
  return copies.areRight() ? results : null;
}

const orders: readonly {
  name: string;
  of: (all: Revision[], random: SeededRandom) => Revision[];
}[] = [
  { name: "in their order", of: (all) => all },
  {
    name: "scattered",
    of: (all, random) => all.map(() => all[random.below(all.length)]!),
  },
  {
    name: "in runs here and there",
    of: (all, random) =>
      Array.from({ length: 100 }, () => {
        const start = random.below(all.length);
        return all.slice(start, start + random.below(200));
      }).flat(),
  },
];

const sizes: readonly { name: string; of: (random: SeededRandom) => number }[] = [
  { name: "short", of: (random) => random.below(60) },
  { name: "long", of: (random) => 900 + random.below(200) },
  { name: "very different", of: (random) => random.below(2 ** (4 + random.below(13))) },
];

for (const size of sizes) {
  test(`copies of ${size.name} records match the originals, in any order`, async (context) => {
    const random = new SeededRandom(11);
    const directory = freshDirectory(context);
    const sizeOf = (): number => size.of(random);
    const all = await fill(directory, random, { count: 3000, sizeOf });
    const revisions = new LmdbRevisions(join(directory, LMDB_FILE));
    context.after(() => revisions.close());
    for (const order of orders) {
      const view = revisions.openView();
      const wanted = order.of(all, random);
      const copied = copyAll(view, wanted);
      assert.ok(copied !== null, `${order.name}: not right`);
      wanted.forEach(([main, sub], i) => {
        assert.deepEqual(copied[i], Buffer.from(view.getRevision(main, sub)!), order.name);
      });
      assert.equal(view.copies!.find(1_000_000, 0), -1);
      view.close();
    }
  });
}

test("verifying a copy detects a corrupt byte in the record", async (context) => {
  const random = new SeededRandom(12);
  const directory = freshDirectory(context);
  const all = await fill(directory, random, { count: 300, sizeOf: () => 1000 });
  const path = join(directory, LMDB_FILE);
  const before = new LmdbRevisions(path);
  const view = before.openView();
  const [main, sub] = all[200]!;
  const record = Buffer.from(view.getRevision(main, sub)!);
  view.close();
  await before.close();
  const file = readFileSync(path);
  // Corrupt every occurrence, because commits leave stale copies of pages in the file.
  const changed = random.below(record.length);
  for (let at = file.indexOf(record); at > 0; at = file.indexOf(record, at + 1)) {
    file[at + changed]! ^= 1 << random.below(8);
  }
  writeFileSync(path, file);
  const revisions = new LmdbRevisions(path);
  context.after(() => revisions.close());
  const damaged = revisions.openView();
  assert.equal(copyAll(damaged, all), null);
  assert.throws(() => damaged.getRevision(main, sub), CorruptionError);
  assert.ok(copyAll(damaged, all.slice(0, 200)) !== null);
  damaged.close();
});

test("CheckedCopies detects one changed byte in any of many copies, without false positives", () => {
  const random = new SeededRandom(13);
  const key = new Uint8Array(0);
  for (let round = 0; round < 300; round++) {
    const target = random.bytes(3000);
    const parts: [at: number, end: number, seed: number, checksum: number][] = [];
    for (let at = 0; at < 2500;) {
      const end = at + 1 + random.below(300);
      const seed = random.below(2 ** 32);
      parts.push([at, end, seed, recordChecksum(seed, key, 0, target.subarray(at, end))]);
      at = end + random.below(random.below(3) === 0 ? 100 : 6);
    }
    const isChanged = random.below(2) === 0;
    const [at, end] = parts[random.below(parts.length)]!;
    if (isChanged) target[at + random.below(end - at)]! ^= 1 << random.below(8);
    const copies = new CheckedCopies();
    for (const part of parts) copies.add(target, ...part);
    assert.equal(copies.areRight(), !isChanged, `round ${round}`);
    assert.equal(copies.areRight(), true);
  }
});

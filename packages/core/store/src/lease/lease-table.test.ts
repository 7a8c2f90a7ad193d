import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "@kvorum/base";
import { LeaseTable } from "./lease-table.ts";

const SEED = 64;

test(`find() returns exactly the leases that were added and not removed (seed ${SEED})`, () => {
  const random = new SeededRandom(SEED);
  const table = new LeaseTable(SEED);
  const model = new Map<bigint, number>();
  // Use a few sequential IDs, as etcd generates them, plus negated and shifted variants. Many
  // collide in the same buckets, so removal must keep the chains intact.
  const randomId = () => {
    const low = BigInt(random.below(300));
    return random.pick([low, -low, low << 32n, (0x694da1f8n << 32n) | low, low << 56n]);
  };
  for (let step = 0; step < 20_000; step++) {
    const id = BigInt.asIntN(64, randomId());
    const row = table.find(id);
    assert.equal(row, model.get(id) ?? -1);
    if (row < 0 && random.chance(1, 2)) {
      const added = table.add(id);
      assert.ok(table.isLive(added) && added < table.rowsEnd && added < table.capacity);
      assert.equal(table.id(added), id);
      assert.ok(![...model.values()].includes(added));
      model.set(id, added);
    } else if (row >= 0 && random.chance(1, 2)) {
      table.remove(row);
      assert.ok(!table.isLive(row));
      model.delete(id);
    }
    assert.equal(table.size, model.size);
  }
  assert.ok(table.size > 100);
});

test("IDs can be any signed or unsigned 64-bit integer", () => {
  const table = new LeaseTable(SEED);
  const row = table.add(-1n);
  assert.equal(table.find(0xffff_ffff_ffff_ffffn), row);
  assert.equal(table.id(row), -1n);
  const lowest = table.add(-(1n << 63n));
  assert.equal(table.find(1n << 63n), lowest);
});

test("a growing table rehashes incrementally and finds every row during the rehash", () => {
  const table = new LeaseTable(SEED);
  const rows = new Map<bigint, number>();
  let next = 0n;
  const add = (): void => void rows.set(next, table.add(next++));
  while (table.size < 4096) add();
  const { capacity } = table;
  const { imul } = Math;
  let multiplications = 0;
  Math.imul = (a, b) => {
    multiplications++;
    return imul(a, b);
  };
  try {
    add();
  } finally {
    Math.imul = imul;
  }
  assert.equal(table.capacity, 2 * capacity);
  // Hashing a row takes three multiplications.
  assert.ok(multiplications < 1000, `${multiplications} multiplications`);
  for (let i = 0; i < 60; i++) {
    const id = BigInt(i * 67);
    if (i % 3 === 0) add();
    else {
      table.remove(rows.get(id)!);
      rows.delete(id);
      assert.equal(table.find(id), -1);
    }
    for (const [known, row] of rows) assert.equal(table.find(known), row);
    assert.equal(table.size, rows.size);
  }
});

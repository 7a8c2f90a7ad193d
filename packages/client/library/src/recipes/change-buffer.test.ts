import assert from "node:assert/strict";
import { test } from "node:test";
import { MAX_WAITING_CHANGES } from "../limits.ts";
import { ChangeBuffer } from "./change-buffer.ts";

interface Change {
  key: string;
  previous: unknown;
  value?: number;
}

async function drain(buffer: ChangeBuffer<Change>) {
  buffer.end();
  const changes = [];
  for await (const change of buffer.read()) changes.push(change);
  return changes;
}

test("the work of merging grows linearly with the number of distinct keys", async () => {
  const buffer = new ChangeBuffer<Change>(undefined);
  const keys = Array.from({ length: 3 * MAX_WAITING_CHANGES }, (_, i) => `${i}`);
  let keyReads = 0;
  for (const key of keys) {
    buffer.add({
      previous: null,
      get key() {
        keyReads++;
        return key;
      },
    });
  }
  assert.ok(keyReads < 10 * keys.length, `${keyReads} reads`);
  assert.deepEqual(
    (await drain(buffer)).map(({ key }) => key),
    keys,
  );
});

test("after a reader has caught up, changes of one key are merged at the usual limit", async () => {
  const buffer = new ChangeBuffer<Change>(undefined);
  const reader = buffer.read();
  for (let i = 0; i <= MAX_WAITING_CHANGES; i++) buffer.add({ key: `${i}`, previous: null });
  for (let i = 0; i <= MAX_WAITING_CHANGES; i++) await reader.next();
  for (let i = 0; i <= MAX_WAITING_CHANGES; i++)
    buffer.add({ key: "k", previous: i, value: i + 1 });
  assert.deepEqual(await drain(buffer), [
    { key: "k", previous: 0, value: MAX_WAITING_CHANGES + 1 },
  ]);
});

test("a merge keeps the order of the changes that a reader has not received", async () => {
  const buffer = new ChangeBuffer<Change>(undefined);
  for (const key of ["a", "b", "c"]) buffer.add({ key, previous: key });
  await buffer.read().next();
  for (let i = 1; i < MAX_WAITING_CHANGES; i++) buffer.add({ key: "b", previous: i });
  assert.deepEqual(await drain(buffer), [
    { key: "c", previous: "c" },
    { key: "b", previous: "b" },
  ]);
});

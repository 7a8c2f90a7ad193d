import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { open } from "lmdb";
import { type FinishedWrites, unlinkFinishedWrites, type WriteNode } from "./lmdb-write-list.ts";

test("the writes of a transaction are unlinked after their promises have settled", async (t) => {
  const directory = mkdtempSync(join(tmpdir(), "kvorum-write-list-"));
  const root = open(directory, { eventTurnBatching: false, overlappingSync: false, noSync: true });
  t.after(async () => {
    await root.close();
    rmSync(directory, { recursive: true });
  });
  unlinkFinishedWrites(root);
  const nodes: WriteNode[] = [];
  root.on("aftercommit", ({ next, last }: FinishedWrites) => {
    for (let node = next; node !== last; node = node.next!) nodes.push(node);
  });
  const appends: Promise<boolean>[] = [];
  for (let round = 0; round < 3; round++) {
    await root.batch(() => {
      for (let i = 0; i < 10; i++)
        appends.push(root.put(appends.length, "value", { append: true } as unknown as number));
    });
  }
  assert.deepEqual(await Promise.all(appends), new Array(30).fill(true));
  assert.ok(nodes.length >= 30);
  assert.ok(nodes.every(({ next }) => next === null));
});

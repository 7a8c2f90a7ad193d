/** Tests a worker thread reading the records of a store while the main thread writes to it. */

import assert from "node:assert/strict";
import { once } from "node:events";
import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { Worker } from "node:worker_threads";
import { FakeTime } from "@kvorum/base/testing";
import type { ThreadCommand } from "../testing/lmdb-revisions-thread.ts";
import { revisionKey } from "./buckets.ts";
import { LmdbBackend } from "./lmdb-backend.ts";

class Site {
  readonly backend: LmdbBackend;
  readonly worker = new Worker(new URL("../testing/lmdb-revisions-thread.ts", import.meta.url));

  constructor(context: TestContext) {
    const directory = mkdtempSync(join(tmpdir(), "kvorum-revisions-"));
    this.backend = LmdbBackend.open({
      directory,
      timers: new FakeTime(),
      onFailure: (error) => {
        throw error;
      },
    });
    context.after(async () => {
      await this.worker.terminate();
      await this.backend.close();
      rmSync(directory, { recursive: true });
    });
  }

  async put(from: number, to: number): Promise<void> {
    for (let main = from; main < to; main++) {
      this.backend.putRevision(main, 0, false, Buffer.from(`record ${main}`));
    }
    await this.flush();
  }

  async flush(): Promise<void> {
    await new Promise<void>((resolve, reject) => {
      this.backend.flush((error) => (error === null ? resolve() : reject(error)));
    });
  }

  async tell(command: ThreadCommand): Promise<unknown> {
    this.worker.postMessage(command);
    const [{ result, error }] = (await once(this.worker, "message")) as [
      { result: unknown; error?: string },
    ];
    assert.equal(error, undefined);
    return result;
  }

  async open(): Promise<void> {
    const lent = this.backend.lendFile()!;
    await this.tell({ open: lent.path });
    await this.tell({ view: true });
    lent.release();
  }
}

test("a view on another thread is unaffected by later writes and deletes", async (context) => {
  const site = new Site(context);
  await site.put(2, 2000);
  await site.open();
  for (let main = 2; main < 2000; main++) {
    site.backend.delete("key", revisionKey({ main, sub: 0, tombstone: false }));
  }
  await site.flush();
  // These commits would overwrite the freed pages if the view did not still hold them.
  for (let round = 0; round < 5; round++) {
    await site.put(10_000 + round * 2000, 12_000 + round * 2000);
  }
  const mains = [2, 3, 1000, 1999, 10_000];
  assert.deepEqual(await site.tell({ read: mains }), [
    "record 2",
    "record 3",
    "record 1000",
    "record 1999",
    null,
  ]);
  await site.tell({ view: true });
  assert.deepEqual(await site.tell({ read: mains }), [null, null, null, null, "record 10000"]);
  await site.tell({ close: true });
  assert.equal(Buffer.from(site.backend.getRevision(10_000, 0)!).toString(), "record 10000");
});

test("a thread that opens the file after a defragmentation reads the live store", async (context) => {
  const site = new Site(context);
  await site.put(2, 100);
  await site.backend.defragment();
  await site.open();
  for (let main = 2; main < 100; main++) {
    site.backend.delete("key", revisionKey({ main, sub: 0, tombstone: false }));
  }
  for (let round = 0; round < 10; round++) await site.put(1000 + round * 500, 1500 + round * 500);
  assert.deepEqual(await site.tell({ read: [2, 50, 99, 1000] }), [
    "record 2",
    "record 50",
    "record 99",
    null,
  ]);
  await site.tell({ view: true });
  assert.deepEqual(await site.tell({ read: [2, 5999] }), [null, "record 5999"]);
  await site.tell({ close: true });
});

test("the store's file is not replaced while it is lent to a reader", async (context) => {
  const site = new Site(context);
  await site.put(2, 100);
  const lent = site.backend.lendFile()!;
  let isDone = false;
  const defragmentation = site.backend.defragment().then(() => {
    isDone = true;
  });
  // Wait until the copy exists and only the rename remains.
  while (!existsSync(`${lent.path}.1.tmp`)) await new Promise((resolve) => setImmediate(resolve));
  await site.tell({ open: lent.path });
  await site.tell({ view: true });
  assert.equal(isDone, false);
  lent.release();
  await defragmentation;
  assert.deepEqual(await site.tell({ read: [2] }), ["record 2"]);
  await site.tell({ close: true });
});

test("bulk reads find nothing in a store whose first records are not committed yet", (context) => {
  const { backend } = new Site(context);
  backend.putRevision(2, 0, false, Buffer.from("record"));
  // Several lookups, because pages are read only after two misses close to each other.
  const lengths = backend.copyCommitted((copies) =>
    [2, 2, 3, 4].map((main) => copies.find(main, 0)),
  );
  assert.deepEqual(lengths, [-1, -1, -1, -1]);
});

test("bulk reads follow later commits, although branch pages are cached", async (context) => {
  const site = new Site(context);
  const { backend } = site;
  const read = (from: number, to: number): (string | null)[] =>
    backend.copyCommitted((copies) => {
      const records = Array.from({ length: to - from }, (_, i) => {
        const length = copies.find(from + i, 0);
        if (length < 0) return null;
        const record = Buffer.alloc(length);
        copies.copyFound(record, 0);
        return record.toString();
      });
      assert.ok(copies.areRight());
      return records;
    });
  const count = 2000;
  await site.put(2, 2 + count);
  for (let from = 2; from < 5 * count; from += count) {
    const expected = Array.from({ length: count }, (_, i) => `record ${from + i}`);
    assert.deepEqual(read(from, from + count), expected);
    assert.deepEqual(read(from, from + count), expected);
    for (let main = from; main < from + count; main++) {
      backend.delete("key", revisionKey({ main, sub: 0, tombstone: false }));
    }
    await site.put(from + count, from + 2 * count);
    assert.deepEqual(read(from, from + count), new Array(count).fill(null));
  }
});

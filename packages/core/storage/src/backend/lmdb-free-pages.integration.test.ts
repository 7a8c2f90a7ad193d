/**
 * LMDB's free list under random commits, compactions and long readers. The `lmdb` package has
 * rewritten this part of LMDB, so run these tests with many seeds before upgrading it:
 * `KVORUM_SEEDS=200 npm test -- packages/core/storage/src/backend/lmdb-free-pages.integration.test.ts`
 */

import assert from "node:assert/strict";
import * as fs from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";
import { SeededRandom } from "@kvorum/base";
import { FakeTime, temporaryDirectory, testSeeds } from "@kvorum/base/testing";
import { pageBytesOf, verifyFile } from "../testing/lmdb-files.ts";
import type { BackendView } from "./backend-port.ts";
import { revisionKey } from "./buckets.ts";
import { LmdbBackend } from "./lmdb-backend.ts";

const directory = temporaryDirectory({ after });

/** The length and the first byte of each revision's record. */
type Content = Map<number, { readonly length: number; readonly fill: number }>;

class History {
  readonly random: SeededRandom;
  readonly #name: string;
  readonly #content: Content = new Map();
  readonly #views: { readonly view: BackendView; readonly content: Content }[] = [];
  #backend: LmdbBackend;
  #first = 2;
  #next = 2;

  constructor(seed: number) {
    this.random = new SeededRandom(seed);
    this.#name = `seed ${seed}`;
    this.#backend = this.#open();
  }

  put(count: number, fixedLength?: number): void {
    const { random } = this;
    for (let i = 0; i < count; i++) {
      const length = fixedLength ?? 1 + random.below(random.below(20) === 0 ? 20_000 : 700);
      const fill = random.below(256);
      this.#backend.putRevision(this.#next, 0, false, new Uint8Array(length).fill(fill));
      this.#content.set(this.#next++, { length, fill });
    }
  }

  /** Like a compaction: deletes most or all records up to a random revision. */
  deleteOld(): void {
    const { random } = this;
    const end = this.#first + random.below(this.#next - this.#first);
    const keepsSome = random.below(2) === 0;
    for (let main = this.#first; main < end; main++) {
      if (keepsSome && random.below(10) === 0) continue;
      if (!this.#content.delete(main)) continue;
      this.#backend.delete("key", revisionKey({ main, sub: 0, tombstone: false }));
    }
    if (!keepsSome) this.#first = end;
  }

  flushed(): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#backend.flush((error) => (error === null ? resolve() : reject(error)));
    });
  }

  openView(): void {
    this.#views.push({ view: this.#backend.openView(), content: new Map(this.#content) });
  }

  closeView(): void {
    if (this.#views.length === 0) return;
    const [closed] = this.#views.splice(this.random.below(this.#views.length), 1);
    closed?.view.close();
  }

  defragment(): Promise<void> {
    return this.#backend.defragment();
  }

  async reopen(): Promise<void> {
    await this.close();
    this.#backend = this.#open();
  }

  /** Deletes every other record, which leaves single free pages between pages in use. */
  fragment(start = this.#first, end = this.#next): void {
    for (let main = start; main < end; main += 2) {
      if (!this.#content.delete(main)) continue;
      this.#backend.delete("key", revisionKey({ main, sub: 0, tombstone: false }));
    }
  }

  /** How many tree and overflow pages the last commit wrote. */
  lastCommitPagesCount(): number {
    const content = fs.readFileSync(this.#backend.path);
    const pageBytes = pageBytesOf(content);
    const last = Math.max(...[0, pageBytes].map((meta) => content.readUInt32LE(meta + 152)));
    let count = 0;
    for (let at = 2 * pageBytes; at < content.length; at += pageBytes) {
      const hasHeader = content.readUInt32LE(at) === at / pageBytes;
      if (hasHeader && content.readUInt32LE(at + 8) === last) count++;
    }
    return count;
  }

  /**
   * Checks that every page is accounted for exactly once, as either used or free, and that a sample
   * of the records is intact.
   */
  check(): void {
    const { leaked, listedTwice } = verifyFile(this.#backend.path, "pages");
    assert.deepEqual({ leaked, listedTwice }, { leaked: 0, listedTwice: 0 }, this.#name);
    const read = (main: number) => this.#backend.getRevision(main, 0);
    this.#checkSome(this.#content, read);
    for (const { view, content } of this.#views) {
      this.#checkSome(content, (main) =>
        view.get("key", revisionKey({ main, sub: 0, tombstone: false })),
      );
    }
  }

  async close(): Promise<void> {
    for (const { view } of this.#views.splice(0)) view.close();
    await this.#backend.close();
    verifyFile(this.#backend.path, "records");
  }

  #checkSome(content: Content, read: (main: number) => Uint8Array | undefined): void {
    for (let i = 0; i < 50; i++) {
      const main = this.#first + this.random.below(this.#next - this.#first);
      const record = read(main);
      const found = record && { length: record.length, fill: record[0] };
      assert.deepEqual(found, content.get(main), `${this.#name}, revision ${main}`);
    }
  }

  #open(): LmdbBackend {
    const path = join(directory, this.#name);
    fs.mkdirSync(path, { recursive: true });
    return LmdbBackend.open({
      directory: path,
      // Syncing does not affect the free list.
      isSynced: false,
      timers: new FakeTime(),
      onFailure: (error) => {
        throw error;
      },
    });
  }
}

test("a store accepts a large change right after a defragmentation", async () => {
  const history = new History(0);
  history.put(3000);
  await history.flushed();
  await history.defragment();
  history.deleteOld();
  history.put(3000);
  await history.flushed();
  history.check();
  await history.close();
});

test("a large value does not make a commit rewrite the free list of a fragmented store", async () => {
  const history = new History(1000);
  const count = 24_000;
  history.put(count, 3000);
  await history.flushed();
  for (let start = 2; start < count; start += 200) {
    history.fragment(start, start + 200);
    await history.flushed();
  }
  // No run of free pages is long enough, so LMDB searches until it reaches its limit.
  history.put(1, 1_000_000);
  await history.flushed();
  const pagesCount = history.lastCommitPagesCount();
  assert.ok(pagesCount < 35, `the commit wrote ${pagesCount} pages`);
  history.check();
  await history.close();
});

for (const seed of testSeeds("1-4")) {
  test(`every page is accounted for after commits, compactions and long readers (seed ${seed})`, async () => {
    const history = new History(seed);
    const { random } = history;
    for (let round = 0; round < 60; round++) {
      if (random.below(8) === 0) history.put(1 + random.below(6000), 2100 + random.below(1800));
      else if (random.below(4) === 0) history.put(1 + random.below(5), 1 + random.below(300_000));
      else history.put(1 + random.below([3, 30, 300, 3000][random.below(4)]!));
      if (random.below(4) === 0) history.deleteOld();
      if (random.below(10) === 0) history.fragment();
      await history.flushed();
      history.check();
      if (random.below(6) === 0) history.openView();
      if (random.below(4) === 0) history.closeView();
      if (random.below(20) === 0) await history.defragment();
      if (random.below(20) === 0) await history.reopen();
    }
    await history.close();
  });
}

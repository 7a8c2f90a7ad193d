/** The same jobs with Kvorum's library and with npm's `etcd3`. They run in `library-process.ts`. */

import assert from "node:assert/strict";
import type * as Library from "@kvorum/library";
import type { Etcd3 } from "etcd3";
import { keyOf, repeat, VALUE } from "./loops.ts";

export interface Input {
  readonly size: number;
  /** It has `STORED_KEYS` keys at the usual size, which were written starting at the revision `first`. */
  readonly prefix: string;
  readonly first: number;
}

export interface LibraryCase {
  readonly usualSize: number;
  ours(etcd: Library.Etcd, input: Input, library: typeof Library): Promise<unknown>;
  readonly peer?: (etcd: Etcd3, input: Input) => Promise<unknown>;
}

export const STORED_KEYS = 5120;
const value = String(VALUE);

const gets = (usualSize: number, width: number): LibraryCase => ({
  usualSize,
  ours: (etcd, { size, prefix }) => repeat(size, width, (i) => etcd.get(keyOf(prefix, i))),
  peer: (etcd, { size, prefix }) => repeat(size, width, (i) => etcd.get(keyOf(prefix, i)).string()),
});

const getAll: LibraryCase["peer"] & object = async (etcd, { size, prefix }) =>
  assert.equal(Object.keys(await etcd.getAll().prefix(prefix).strings()).length, size);

/** Reading the fields makes the library decode them. */
const isComplete = (entry: { key: string; value?: unknown }): boolean =>
  Boolean(entry.key && entry.value);

export const libraryCases: Readonly<Record<string, LibraryCase>> = {
  put: {
    usualSize: 1000,
    ours: (etcd, { size }) => repeat(size, 32, (i) => etcd.put(keyOf("put/", i), value)),
    peer: (etcd, { size }) =>
      repeat(size, 32, (i) => etcd.put(keyOf("put/", i)).value(value).exec()),
  },
  get: gets(1000, 32),
  "get, one at a time": gets(500, 1),
  getAll: {
    usualSize: STORED_KEYS,
    ours: async (etcd, { size, prefix }) =>
      assert.equal((await etcd.getAll({ prefix })).filter(isComplete).length, size),
    peer: getAll,
  },
  scan: {
    usualSize: STORED_KEYS,
    async ours(etcd, { size, prefix }) {
      let count = 0;
      for await (const entry of etcd.scan({ prefix })) if (isComplete(entry)) count++;
      assert.equal(count, size);
    },
    peer: getAll,
  },
  "LiveMap load": {
    usualSize: STORED_KEYS,
    async ours(etcd, { size, prefix }, { LiveMap }) {
      const map = await LiveMap.open(etcd, { prefix });
      map.close();
      assert.equal(map.size, size);
    },
    async peer(etcd, { size, prefix }) {
      const { kvs, header } = await etcd.getAll().prefix(prefix).exec();
      const map = new Map(
        kvs.map((kv) => [kv.key.toString(), { ...kv, value: kv.value.toString() }]),
      );
      const watcher = await etcd
        .watch()
        .prefix(prefix)
        .startRevision(String(Number(header.revision) + 1))
        .create();
      await watcher.cancel();
      assert.equal(map.size, size);
    },
  },
  "watch events": {
    usualSize: STORED_KEYS,
    async ours(etcd, { size, prefix, first }) {
      let missing = size;
      for await (const event of etcd.watch({ prefix }, { from: first }))
        if (isComplete(event) && --missing === 0) break;
    },
    async peer(etcd, { size, prefix, first }) {
      let missing = size;
      const watcher = etcd.watch().prefix(prefix).startRevision(String(first)).watcher();
      await new Promise<void>((resolve) =>
        watcher.on("put", (kv) => {
          if (isComplete({ key: kv.key.toString(), value: kv.value.toString() }) && --missing === 0)
            resolve();
        }),
      );
      await watcher.cancel();
    },
  },
  "many watchers": {
    usualSize: 200,
    ours: (etcd, { size, prefix, first }) =>
      repeat(size, size, async (i) => {
        for await (const event of etcd.watch(keyOf(prefix, i), { from: first }))
          if (event.key) break;
      }),
    peer: (etcd, { size, prefix, first }) =>
      repeat(size, size, async (i) => {
        const watcher = etcd.watch().key(keyOf(prefix, i)).startRevision(String(first)).watcher();
        await new Promise((resolve) => watcher.on("put", resolve));
        await watcher.cancel();
      }),
  },
  "Mutex, uncontended": {
    usualSize: 100,
    ours: (etcd, { size }, { Mutex }) =>
      repeat(size, 8, (i) => new Mutex(etcd, `free-${i}`).run(() => {})),
    peer: (etcd, { size }) => repeat(size, 8, (i) => etcd.lock(`free-${i}`).do(() => {})),
  },
  "Mutex, queued waiters": {
    usualSize: 50,
    ours: (etcd, { size }, { Mutex }) =>
      repeat(size, size, () => new Mutex(etcd, "busy").run(() => {})),
  },
  "Semaphore, queued waiters": {
    usualSize: 50,
    ours: (etcd, { size }, { Semaphore }) =>
      repeat(size, size, async () =>
        (await new Semaphore(etcd, "slots", { permits: 4 }).acquire()).release(),
      ),
  },
  atomically: {
    usualSize: 200,
    ours: (etcd, { size }) =>
      repeat(size, 8, (i) =>
        etcd.atomically(async (view) => view.put(`a/${i}`, `${await view.get(`a/${i}`)}+`)),
      ),
    peer: (etcd, { size }) =>
      repeat(size, 8, (i) =>
        etcd
          .stm()
          .transact(async (tx) => tx.put(`a/${i}`).value(`${await tx.get(`a/${i}`).string()}+`)),
      ),
  },
  "Queue push": {
    usualSize: 200,
    ours(etcd, { size, prefix }, { Queue }) {
      const queue = new Queue(etcd, `queue-${prefix}jobs`);
      return repeat(size, 16, () => queue.push(value));
    },
  },
  "Queue push, take and ack, 4 workers": {
    usualSize: 200,
    async ours(etcd, { size, prefix }, { Queue }) {
      const queue = new Queue(etcd, `work-${prefix}jobs`);
      await repeat(size, 16, () => queue.push(value));
      const done = new AbortController();
      let missing = size;
      await repeat(4, 4, async () => {
        for await (const item of queue.take({ signal: done.signal })) {
          await item.ack();
          if (--missing === 0) done.abort();
        }
      });
    },
  },
};

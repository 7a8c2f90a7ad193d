/** Seeded programs for the client library. They may use only what every compared release exports. */

import type { SeededRandom } from "@kvorum/base";
import type * as library from "@kvorum/library";

export type Library = typeof library;

interface Account {
  balance: number;
  tags?: string[];
}

export interface ProgramContext {
  readonly lib: Library;
  /** An empty namespace. */
  readonly store: library.Store;
  readonly random: SeededRandom;
  /** Records the result or the error of a call, and continues in either case. */
  readonly step: (label: string, call: () => unknown) => Promise<void>;
}

type Program = (context: ProgramContext) => Promise<void>;
type Accounts = library.Store<Account>;

const STEPS = 12;
const KEYS = ["a", "a/b", "b", "\u00e9"];
const ABORTED = { signal: AbortSignal.abort() };
/** Long enough that no lease expires during a run. */
const TTL = { ttlSeconds: 3600 };

const encode = (value: Account) => Buffer.from(JSON.stringify(value));
const decode = (bytes: Uint8Array): Account => JSON.parse(Buffer.from(bytes).toString());

const codecs: Record<string, (store: library.Store) => Accounts> = {
  json: (store) => store.json(),
  "reused buffer": (store) => {
    const buffer = Buffer.alloc(1024);
    return store.values({
      encode: (value) => buffer.subarray(0, encode(value).copy(buffer)),
      decode,
    });
  },
  lossy: (store) =>
    store.values({ encode, decode: (bytes) => ({ balance: decode(bytes).balance }) }),
  "write-only": (store) =>
    store.values<Account>({
      encode,
      decode() {
        throw new Error("no private key");
      },
    }),
};

const newAccount = (random: SeededRandom): Account => ({
  balance: random.below(100),
  tags: [random.pick(KEYS)],
});

async function collect<Item>(items: AsyncIterable<Item>, limit = Infinity): Promise<Item[]> {
  const all: Item[] = [];
  for await (const item of items) if (all.push(item) === limit) break;
  return all;
}

/** Each of these runs once with each codec. */
const withCodec: Record<string, (accounts: Accounts, context: ProgramContext) => Promise<void>> = {
  async keys(accounts, { random, step }) {
    const reused = newAccount(random);
    const calls = Object.entries<(key: string, options: library.CallOptions) => Promise<unknown>>({
      put: (key, options) => accounts.put(key, reused, options),
      "put with a TTL": (key, options) => accounts.put(key, reused, { ...TTL, ...options }),
      "put on a missing lease": (key, options) =>
        accounts.put(key, reused, { lease: 1n, ...options }),
      "put an invalid value": (key, options) => accounts.put(key, { balance: Number.NaN }, options),
      create: (key, options) => accounts.create(key, reused, options),
      replace: async (key, options) => {
        const revision = (await accounts.entry(key))?.revision ?? 1;
        return await accounts.replace(key, reused, { revision, ...options });
      },
      get: (key, options) => accounts.get(key, options),
      list: (prefix, options) => accounts.list({ prefix }, { limit: random.below(3), ...options }),
      scan: (from, options) => collect(accounts.scan({ from }, { pageSize: 2, ...options })),
      count: (to, options) => accounts.count({ to }, options),
      delete: (key, options) => accounts.delete(key, options),
      deleteAll: (prefix, options) => accounts.deleteAll({ prefix }, options),
      update: (key, options) =>
        accounts.update(key, (old) => random.pick([old, reused, null, undefined]), options),
      transaction: (key, options) =>
        accounts.transaction(
          { if: [{ key, exists: false }], do: [{ put: key, value: reused }], else: [{ get: key }] },
          options,
        ),
      watch: async (key, options) => {
        const from = (await accounts.put(key, reused)).revision;
        return await collect(accounts.watch(key, { from, previous: true, ...options }), 1);
      },
    });
    for (let i = 0; i < 4 * STEPS; i++) {
      const [label, call] = random.pick(calls);
      const done = step(label, () => call(random.pick(KEYS), random.chance(1, 6) ? ABORTED : {}));
      reused.balance++;
      await done;
    }
  },

  async "atomic copies"(accounts, { random, step }) {
    const reused = newAccount(random);
    const copy = async (view: library.AtomicView<Account>) => {
      const key = random.pick(KEYS);
      await view.put(key, reused);
      await view.put(random.pick(KEYS), (await view.get(key))!);
      view.delete(random.pick(KEYS));
      reused.balance++;
    };
    for (const options of [{}, ABORTED, {}])
      await step("atomically", () => accounts.atomically(copy, options));
  },

  async "shared default"(accounts, { random, step }) {
    const initial = newAccount(random);
    for (const key of KEYS) {
      await step("atomically", () =>
        accounts.atomically(async (view) => {
          await view.put(key, initial);
          const account = (await view.get(key))!;
          account.balance += 10;
          await view.put(key, account);
        }),
      );
    }
    await step("the default", () => initial);
  },

  async "canceled update"(accounts, { random, step }) {
    await accounts.put("a", newAccount(random));
    await step("update", () => accounts.update("a", (account) => void account!.balance++));
  },

  async producer(accounts, { lib, random, step }) {
    const queue = new lib.Queue(accounts, "jobs");
    const reused = newAccount(random);
    for (let i = 0; i < STEPS; i++) {
      const options = random.pick([{}, ABORTED, { priority: 1 }, { delaySeconds: TTL.ttlSeconds }]);
      const done = step("push", () => queue.push(reused, options));
      reused.balance++;
      await done;
    }
    await step("size", () => queue.size());
  },

  async worker(accounts, { lib, random, step }) {
    const queue = new lib.Queue(accounts, "jobs", { maxAttempts: 2 });
    for (const _ of KEYS) await queue.push(newAccount(random));
    for await (const item of queue.take(TTL)) {
      await step("take", () => item);
      if (random.chance(1, 2))
        await step("nack", () => item.nack({ error: "failed", delaySeconds: 0 }));
      await step("ack", () => item.ack());
      if ((await queue.size()) === 0) break;
    }
    for (const letter of await queue.deadLetters()) {
      const method = random.pick(["retryDeadLetter", "deleteDeadLetter"] as const);
      await step(method, async () => [letter, await queue[method](letter.id)]);
    }
  },

  async "topic and live map"(accounts, { lib, random, step }) {
    const map = await lib.LiveMap.open(accounts, { to: "receipts/" });
    for (const options of [{}, { receiptPrefix: "receipts/" }]) {
      await new lib.Topic(accounts, "news", options).publish(newAccount(random));
      await map.reaches((await accounts.put("a", newAccount(random))).revision);
      await step("get", () => map.get("news"));
    }
    map.close();
  },
};

const locks: Record<
  string,
  (context: ProgramContext, options: library.HoldOptions) => Promise<library.LockHandle | null>
> = {
  Mutex: ({ lib, store }, options) => new lib.Mutex(store, "x").acquire(options),
  tryAcquire: ({ lib, store }, options) => new lib.Mutex(store, "x").tryAcquire(options),
  Election: ({ lib, store }, options) => new lib.Election(store, "x").campaign("me", options),
  Semaphore: ({ lib, store }, options) =>
    new lib.Semaphore(store, "x", { permits: 1 }).acquire(options),
  ReadWriteLock: ({ lib, store }, options) => new lib.ReadWriteLock(store, "x").write(options),
  Barrier: ({ lib, store }, options) => new lib.Barrier(store, "x").hold(options),
};

export const programs: Record<string, Program> = {
  async counter({ lib, store, random, step }) {
    const counter = new lib.Counter(store, "n", random.pick([{}, { receiptPrefix: "receipts/" }]));
    for (let i = 0; i < STEPS; i++)
      await step("add", () => counter.add(random.below(9) - 3, random.chance(1, 6) ? ABORTED : {}));
  },
  async rendezvous({ lib, store, step }) {
    const participation = await new lib.Rendezvous(store, "x", { count: 1 }).enter(TTL);
    await step("keys", () => store.getAll({ prefix: "x/" }));
    await step("leave", () => participation.leave());
  },
  async registry({ lib, store, random, step }) {
    const registry = new lib.ServiceRegistry(store);
    const instance = { address: `a:${1 + random.below(99)}` };
    const registration = await registry.register("api", instance, TTL);
    instance.address = "b:1";
    await step("instances", () => registry.instances("api"));
    await step("update", () => registration.update(instance));
  },
};

for (const [name, run] of Object.entries(withCodec)) {
  for (const [codec, view] of Object.entries(codecs))
    programs[`${name} (${codec})`] = (context) => run(view(context.store), context);
}

for (const [name, acquire] of Object.entries(locks)) {
  programs[`lock (${name})`] = async (context) => {
    const { store, step } = context;
    for (const options of [TTL, { lease: await store.lease(TTL.ttlSeconds) }]) {
      const lock = (await acquire(context, options))!;
      const isHeld = () => store.transaction({ if: [lock.condition] });
      await step("condition", isHeld);
      await step("release", () => lock.release());
      await step("condition", isHeld);
      // The error's outcome depends on whether the cleanup finishes within its grace period.
      await step("aborted acquire", () =>
        acquire(context, { ...options, ...ABORTED }).catch(
          ({ name, code }: Record<string, unknown>) => ({ name, code }),
        ),
      );
    }
    await acquire(context, TTL);
  };
  programs[`aborted release (${name})`] = async (context) => {
    const lock = await acquire(context, { lease: await context.store.lease(TTL.ttlSeconds) });
    await context.step("release", () => lock!.release(ABORTED));
  };
}

for (const method of ["ack", "nack"] as const) {
  programs[`aborted ${method}`] = async ({ lib, store, step }) => {
    const queue = new lib.Queue(store, "jobs", { maxAttempts: 1 });
    await queue.push("job");
    // The worker stays in its loop, and so keeps its claim.
    const { value: item } = await queue.take(TTL).next();
    await step(method, () => item![method](ABORTED));
  };
}

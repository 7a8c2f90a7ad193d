import assert from "node:assert/strict";
import { test } from "node:test";
import { inspect } from "node:util";
import { SeededRandom } from "@kvorum/base";
import { testSeeds } from "@kvorum/base/testing";
import { isInteger, parse, stringify } from "lossless-json";
import { jsonCodec, ValueError } from "./codecs.ts";
import { LiveValue } from "./recipes/live-value.ts";
import { Queue } from "./recipes/queue.ts";
import { SmallEtcd } from "./testing/small-etcd.ts";

const ID = 7340032123456789011n;

function connect() {
  const { store } = new SmallEtcd().connect();
  return { store, json: store.json({ bigint: true }) };
}

test("only integers that are not safe integers are read as bigints", async () => {
  const { store, json } = connect();
  const cases = {
    "9007199254740991": 9007199254740991,
    "-9007199254740991": -9007199254740991,
    "9007199254740992": 9007199254740992n,
    "\ufeff -9007199254740993\n": -9007199254740993n,
    [`1${"0".repeat(400)}`]: 10n ** 400n,
    "[9007199254740993.0,1e21,0.12345678901234567,-0]": [2 ** 53, 1e21, 0.12345678901234566, -0],
    [`{"${ID}":"\\"${ID}"}`]: { [`${ID}`]: `"${ID}` },
    [`{"a":"${ID}","a":${ID},"b":${ID},"b":"${ID}"}`]: { a: ID, b: `${ID}` },
    [`{"__proto__":${ID}}`]: { ["__proto__"]: ID },
  };
  for (const [text, value] of Object.entries(cases)) {
    await store.put("k", text);
    assert.deepEqual(await json.get("k"), value, text);
  }
  for (const text of [`{${ID}:1}`, `0${ID}`, `[${ID}`]) {
    await store.put("k", text);
    await assert.rejects(json.get("k"), ValueError, text);
  }
});

test("a bigint is written as a number, even if BigInt.prototype has a toJSON()", async (t) => {
  const { store, json } = connect();
  const check = async (): Promise<void> => {
    await json.put("k", { 2: -ID, a: [1n, `${ID}`, { toJSON: () => ID }], b: undefined, 1: 0n });
    assert.equal(await store.get("k"), `{"1":0,"2":-${ID},"a":[1,"${ID}",${ID}]}`);
  };
  await check();
  t.after(() => Reflect.deleteProperty(BigInt.prototype, "toJSON"));
  Object.assign(BigInt.prototype, { toJSON: () => "a string" });
  await check();
});

test("values that JSON cannot hold are rejected next to a bigint too", async () => {
  const { store, json } = connect();
  for (const view of [json, store.json()])
    for (const value of [undefined, [ID, Number.NaN], { a: new Set([1]) }])
      await assert.rejects(view.put("k", value), TypeError);
});

test("by default, an integer is a bigint only if a number would change its digits", async () => {
  const { store } = connect();
  const own = [1e20, 1e21, 2 ** 53, 2 ** 60, -(2 ** 63), 1.5e300, 0.12345678901234566];
  await store.json().put("k", [...own, ID, ID + 1n, -ID]);
  assert.deepEqual(await store.json().get("k"), [...own, ID, ID + 1n, -ID]);
  await store.json<unknown[]>().update("k", (all) => [all![8], all![7]]);
  assert.equal(await store.get("k"), `[${ID + 1n},${ID}]`);
  await store.put("k", `["a\\\\", ${ID}, " \\" ${ID} "]`);
  assert.deepEqual(await store.json().get("k"), ["a\\", ID, ` " ${ID} `]);
});

test("a long string of escapes is parsed", () => {
  const value = ["\n".repeat(6_000_000), ID];
  const codec = jsonCodec();
  assert.deepEqual(codec.decode(codec.encode(value)), value);
});

test("{ bigint: false } rounds reads, but never writes a rounded value back", async () => {
  const { store, json } = connect();
  const rounding = store.json({ bigint: false });
  await json.put("k", [ID]);
  assert.deepEqual(await rounding.get("k"), [Number(ID)]);
  await assert.rejects(rounding.put("k", ID), TypeError);
  const rounded = /ValueError: key "k": .*rounds/;
  await assert.rejects(
    rounding.update("k", (ids) => ids),
    rounded,
  );
  await assert.rejects(
    rounding.atomically((view) => view.get("k")),
    rounded,
  );
  await json.put("k", [2 ** 60, ` ${ID} `]);
  await rounding.update("k", (ids) => ids);
});

test("JSON.stringify() of an entry, a change or a queue item has a bigint's digits", async () => {
  const { json } = connect();
  const { revision } = await json.put("k", { ids: [ID] });
  const queue = new Queue(json, "q");
  await queue.push({ ids: [ID] });
  const entry = await json.entry("k");
  assert.match(inspect(entry, { depth: 5 }), new RegExp(`${ID}n`));
  for (const results of [[entry], json.watch("k", { from: revision }), queue.take()]) {
    for await (const result of results) {
      assert.deepEqual(JSON.parse(JSON.stringify(result)).value, { ids: [`${ID}`] });
      break;
    }
  }
});

test("the option applies to transactions, watches and recipes", async () => {
  const { json } = connect();
  const view = json.namespace("app/");
  const { revision } = await view.put("k", ID);
  const holds = async (value: bigint) =>
    (await view.transaction({ if: [{ key: "k", value }] })).succeeded;
  assert.deepEqual([await holds(ID), await holds(ID + 1n)], [true, false]);
  for await (const change of view.watch("k", { from: revision })) {
    assert.equal(change.type === "put" && change.value, ID);
    break;
  }
  const live = await LiveValue.open(view, "k");
  live.close();
  assert.equal(live.current, ID);
  const queue = new Queue(view, "q");
  await queue.push({ id: ID });
  for await (const item of queue.take()) {
    assert.deepEqual(item.value, { id: ID });
    break;
  }
});

test("a validator receives bigints", async () => {
  const { store } = connect();
  const ids = store.json((value): value is bigint => typeof value === "bigint", { bigint: true });
  await ids.put("k", ID);
  assert.equal(await ids.update("k", (id) => id! + 1n), ID + 1n);
  await ids.update("k", () => BigInt(String(Number(ID))));
  assert.equal(await store.get("k"), String(Number(ID)));
  await store.put("k", "1");
  await assert.rejects(ids.get("k"), ValueError);
});

test("json() rejects mistaken options", () => {
  const { store } = connect();
  assert.throws(() => store.json({ bigInt: true } as never), /did you mean "bigint"/);
  assert.throws(() => store.json({ bigint: "yes" } as never), /bigint must be true or false/);
  assert.throws(() => store.json({ type: "object" } as never), /the validator must be/);
  assert.throws(() => store.json(() => true, true as never), /options must be an object/);
});

interface Row {
  id: bigint;
  data: unknown;
}

function randomValue(random: SeededRandom, depth: number): unknown {
  const close = random.pick([ID, -ID, 2n ** 53n - 2n, 2n ** 64n]) + BigInt(random.below(5));
  const children = () =>
    Array.from({ length: depth > 0 ? random.below(4) : 0 }, () => randomValue(random, depth - 1));
  const text = () => random.pick([`${close}`, `":${close},`, `\\`, "ä\n", "a", "0"]);
  return random.pick<() => unknown>([
    () => close,
    () => random.pick([null, true, 0, -7, 0.1, 1e300, 1.2345678901234568e-5]),
    text,
    children,
    () => Object.fromEntries(children().map((child) => [text(), child])),
  ])();
}

const edits: readonly ((rows: Row[], a: number, b: number) => unknown)[] = [
  (rows, a, b) => ([rows[a]!.id, rows[b]!.id] = [rows[b]!.id, rows[a]!.id]),
  (rows, a, b) => (rows[a]!.id = rows[b]!.id),
  (rows, a, b) => (rows[a] = structuredClone(rows[b]!)),
  (rows, a, b) => (rows[a]!.data = [rows[b]!.data, rows[b]!.id]),
  (rows) => rows.sort((x, y) => Number(x.id - y.id)),
  (rows) => rows.reverse(),
];

const parseLosslessly = (text: string) =>
  parse(text, null, (digits) =>
    isInteger(digits) && !Number.isSafeInteger(Number(digits)) ? BigInt(digits) : Number(digits),
  ) as Row[];

for (const seed of testSeeds("1-20")) {
  test(`reads, swaps, copies and sorts agree with lossless-json, seed ${seed}`, async () => {
    const random = new SeededRandom(seed);
    const { store } = connect();
    const json = store.json<Row[]>({ bigint: true });
    const row = () => ({ id: ID + BigInt(random.below(50)), data: randomValue(random, 3) });
    await store.put("k", stringify(Array.from({ length: 6 }, row), null, random.pick([0, 2]))!);
    for (let step = 0; step < 20; step++) {
      const expected = parseLosslessly((await store.get("k"))!);
      assert.deepEqual(await json.get("k"), expected);
      const [edit, a, b] = [random.pick(edits), random.below(6), random.below(6)];
      const change = (rows: Row[] | null): Row[] => {
        edit(rows!, a, b);
        return rows!;
      };
      if (random.chance(1, 2)) await json.update("k", change);
      else await json.atomically(async (view) => view.put("k", change(await view.get("k"))));
      assert.equal(await store.get("k"), stringify(change(expected)));
    }
  });
}

test("toJSON() of an entry returns a circular value as it is", async () => {
  const { store } = connect();
  const tree: Record<string, unknown> = {};
  tree["parent"] = tree;
  await store.put("k", "");
  const trees = store.values({ encode: () => new Uint8Array(), decode: () => tree });
  assert.equal(((await trees.entry("k"))!.toJSON() as { value: unknown }).value, tree);
});

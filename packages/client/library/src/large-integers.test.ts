import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "@kvorum/base";
import { testSeeds } from "@kvorum/base/testing";
import { ValueError } from "./codecs.ts";
import type { Store } from "./store.ts";
import { SmallEtcd } from "./testing/small-etcd.ts";

/** Replaces A, B and C with integers that round to the same number. */
const spell = (text: string) =>
  text.replace(/[A-C]/g, (id) => `734003212345678901${id.charCodeAt(0) - 64}`);

// biome-ignore lint/suspicious/noExplicitAny: each case has its own shape
type Change = (value: any) => unknown;
type Rewrite = (json: Store<unknown>, change: Change) => Promise<unknown>;

const rewrites: Record<string, Rewrite> = {
  "update()": (json, change) => json.update("k", change),
  "atomically()": (json, change) =>
    json.atomically(async (view) => view.put("k", change(await view.get("k")))),
  "a move": (json, change) =>
    json.atomically(async (view) => view.put("k", change(await view.get("source")))),
};

/** Returns the stored text, or null if the rewrite failed with a ValueError and wrote nothing. */
async function rewritten(text: string, change: Change, rewrite = rewrites["update()"]!) {
  const { store } = new SmallEtcd().connect();
  for (const key of ["k", "source"]) await store.put(key, text);
  try {
    await rewrite(store.json(), change);
  } catch (error) {
    assert.ok(error instanceof ValueError, String(error));
    assert.equal(await store.get("k"), text);
    return null;
  }
  return await store.get("k");
}

const swapNumbers: Change = (list) => {
  [list[0].n, list[1].n] = [list[1].n, list[0].n];
  return list;
};

for (const [name, rewrite] of Object.entries(rewrites)) {
  test(`${name} keeps the digits of large integers, or fails if they are ambiguous`, async () => {
    for (const [before, change, after] of [
      ["\ufeff A", (id) => ({ id, copy: id, n: 2 ** 60 }), `{"id":A,"copy":A,"n":${2 ** 60}}`],
      ['{"a":A,"b":B,"c":-C}', (v) => ({ b: v.b, ...v }), '{"b":B,"a":A,"c":-C}'],
      ['{"s":"\\"C","a":A}', (v) => v, '{"s":"\\"C","a":A}'],
      ['{"9":A,"1":B,"__proto__":C}', (v) => v, '{"1":B,"9":A,"__proto__":C}'],
      ["[A,B,C]", (v) => [0, ...v], "[0,A,B,C]"],
      ["[0,-A]", (v) => v, "[0,-A]"],
      ['[{"a":A,"b":B,"n":1}]', ([v]) => [{ ...v, n: 2 }], '[{"a":A,"b":B,"n":2}]'],
      ["[[A,1],[B,2]]", (v) => v.reverse(), "[[B,2],[A,1]]"],
      ["[[A,1],[A,1],[B,2]]", (v) => v.slice(1), "[[A,1],[B,2]]"],
      ["[A,1.0e21,1e21]", (v) => v, "[A,1e+21,1e+21]"],
      ["[A,B,C]", (v) => v.slice(1), null],
      ['{"a":A,"b":B}', (v) => ({ c: v.b }), null],
      ["[[A,1],[B,2]]", ([a, b]) => [[a[0], 2], [...b]], null],
      ["[[A,1],[B,2]]", ([a, b]) => [[a[0], 2], b], "[[A,2],[B,2]]"],
      // The callback keeps the objects.
      ['[{"i":A,"n":1},{"i":B,"n":2}]', swapNumbers, '[{"i":A,"n":2},{"i":B,"n":1}]'],
      [
        '{"x":[{"i":A}],"y":[{"i":B}]}',
        (v) => ({ x: [...v.x, ...v.y] }),
        '{"x":[{"i":A},{"i":B}]}',
      ],
      ['{"x":{"i":A},"y":{"i":B}}', (v) => ({ x: v.y }), '{"x":{"i":B}}'],
      ['{"i":A,"j":-B}', (v) => Object.assign(v, { i: v.j }), '{"i":-B,"j":-B}'],
      ['{"x":[A,B],"y":[B,C]}', (v) => ({ x: v.y, z: v.x }), '{"x":[B,C],"z":[A,B]}'],
      ["[A,B,0]", (v) => v.copyWithin(0, 1), null],
      // The callback copies the objects.
      ["9007199254740993", (id) => ({ id }), '{"id":9007199254740993}'],
      ['[{"a":A,"b":B}]', ([v]) => [0, { ...v, n: 1 }], '[0,{"a":A,"b":B,"n":1}]'],
      [
        '[{"i":A},{"i":A},{"j":B}]',
        ([a, b]) => [
          { ...a, n: 1 },
          { ...b, n: 2 },
        ],
        '[{"i":A,"n":1},{"i":A,"n":2}]',
      ],
      [
        '[{"i":A},{"i":B},{"i":C}]',
        ([a, b, c]) => [a, { ...b, n: 1 }, c],
        '[{"i":A},{"i":B,"n":1},{"i":C}]',
      ],
      ['[{"i":A},{"i":B}]', ([a, b]) => [{ ...a, n: 1 }, b], '[{"i":A,"n":1},{"i":B}]'],
      ['[{"i":A},{"i":B}]', ([a, b]) => [b, { ...a, n: 1 }], null],
      ['[{"i":A},{"i":B}]', (v) => v.map((one: object) => ({ ...one, n: 1 })), null],
      ['{"x":[{"i":A}],"y":{"i":B}}', (v) => ({ x: [...v.x, { ...v.y }] }), null],
    ] satisfies [string, Change, string | null][]) {
      const expected = after && spell(after);
      assert.equal(await rewritten(spell(before), change, rewrite), expected, before);
    }
  });
}

test("a validated view keeps large integers, and a key's own value takes precedence", async () => {
  const validated: Rewrite = (store, change) => store.json(Number.isInteger).update("k", change);
  assert.equal(await rewritten(spell("A"), (id) => id, validated), spell("A"));
  const { store } = new SmallEtcd().connect();
  await store.put("a", spell("A"));
  await store.put("b", spell("B"));
  await store.json().atomically(async (view) => {
    const [a, b] = [await view.get("a"), await view.get("b")];
    await view.put("a", a);
    await view.put("b", b);
  });
  assert.deepEqual([await store.get("a"), await store.get("b")], [spell("A"), spell("B")]);
});

test("a number from another key does not get the digits of a close one in the written key", async () => {
  // biome-ignore lint/suspicious/noExplicitAny: the values are read as JSON
  const edits: ((a: any, b: any) => unknown)[] = [
    (a, b) => ({ jobs: [...b.jobs, { ...a.jobs[0], isDone: true }] }),
    (a, b) => Object.assign(b, { parent: a.jobs[0].id }),
    (a) => ({ parent: a.jobs[0].id }),
  ];
  for (const edit of edits) {
    const { store } = new SmallEtcd().connect();
    await store.put("a", spell('{"jobs":[{"id":A}]}'));
    await store.put("b", spell('{"jobs":[{"id":B}]}'));
    const moved = store
      .json()
      .atomically(async (view) => view.put("b", edit(await view.get("a"), await view.get("b"))));
    await assert.rejects(moved, ValueError);
  }
});

test("a record keeps its digits if it replaces another key's, and if it is read back", async () => {
  const { store } = new SmallEtcd().connect();
  await store.put("a", spell('{"id":A}'));
  await store.put("b", spell('{"id":B}'));
  await store.json<object>().atomically(async (view) => {
    await view.get("a");
    await view.put("a", (await view.get("b"))!);
    await view.put("a", { ...(await view.get("a")), n: 1 });
  });
  assert.equal(await store.get("a"), spell('{"id":B,"n":1}'));
});

test("a value that replaces another key's keeps the digits in its arrays", async () => {
  const { store } = new SmallEtcd().connect();
  await store.put("a", spell('{"ids":[A]}'));
  await store.put("b", spell('{"ids":[B]}'));
  await store.json().atomically(async (view) => {
    const [a, b] = [await view.get("a"), await view.get("b")];
    await view.put("a", b);
    await view.put("b", a);
  });
  assert.equal(await store.get("b"), spell('{"ids":[A]}'));
});

test("update() takes the digits from the value that it read after a conflict", async () => {
  const { store } = new SmallEtcd().connect();
  await store.put("k", spell("A"));
  let attempts = 0;
  await store.json().update("k", async (id) => {
    if (attempts++ === 0) await store.put("k", spell("B"));
    return [id];
  });
  assert.equal(await store.get("k"), spell("[B]"));
});

/** Builds a document whose large integers are strings that start with `#`, so that they stay exact. */
function randomValue(random: SeededRandom, depth: number, labels: { next: number }): unknown {
  const kind = random.below(depth === 0 ? 2 : 5);
  if (kind === 0) return `#${(1n << 62n) + BigInt(random.below(3) * 5000 + random.below(4))}`;
  if (kind === 1) return random.below(3);
  const children = Array.from({ length: random.below(4) }, () =>
    randomValue(random, depth - 1, labels),
  );
  if (kind === 2) return children;
  return { label: labels.next++, ...Object.fromEntries(children.map((one, i) => [`p${i}`, one])) };
}

/**
 * Makes the same edits in the exact and in the rounded document. No edit gives an array element the
 * earlier content of another one, which would be the same as swapping their integers.
 */
function edit(value: unknown, random: SeededRandom): unknown {
  if (typeof value !== "object" || value === null || random.chance(1, 6)) return value;
  const isEdited = random.chance(1, 4);
  if (!Array.isArray(value)) {
    const fields = Object.entries(value).map(([name, field]) => [name, edit(field, random)]);
    return Object.fromEntries(isEdited ? [["note", "edited"], ...fields.slice(0, 3)] : fields);
  }
  const items = value.map((item) => edit(item, random));
  if (isEdited) items.splice(random.below(items.length + 1), random.below(2), "new");
  return items;
}

for (const seed of testSeeds("1-3")) {
  test(`a rewrite changes no integer that it left in place, or fails (seed ${seed})`, async () => {
    const random = new SeededRandom(seed);
    const textOf = (exact: unknown) => JSON.stringify(exact).replace(/"#(\d+)"/g, "$1");
    let successes = 0;
    for (let round = 0; round < 300; round++) {
      const exact = randomValue(random, 3, { next: 0 });
      const editSeed = random.below(1 << 30);
      const change: Change = (value) => edit(value, new SeededRandom(editSeed));
      const stored = await rewritten(textOf(exact), change);
      if (stored === null) continue;
      assert.equal(stored, textOf(change(exact)), textOf(exact));
      successes++;
    }
    assert.ok(successes > 200, `${successes} successes`);
  });
}

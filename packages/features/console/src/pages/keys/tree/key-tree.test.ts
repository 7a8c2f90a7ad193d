import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { SeededRandom } from "@kvorum/base";
import { searchSeeds } from "@kvorum/base/testing";
import { KeyTree } from "./key-tree.ts";

/** A tree over a set of keys, with pages of three items. */
function setUp(initial: readonly string[], respond = async () => {}) {
  const store = { keys: new Set(initial), revision: 1, reads: 0 };
  const tree = new KeyTree(async (prefix, from) => {
    store.reads++;
    await respond();
    const selected = [...store.keys].filter((key) => key.startsWith(prefix) && key >= from).sort();
    const paths = [
      ...new Set(selected.map((key) => key.slice(0, key.indexOf("/", prefix.length) + 1) || key)),
    ];
    const page = paths.slice(0, 3);
    const entry = { revision: 1, createRevision: 1, version: 1, lease: null };
    return {
      revision: store.revision,
      prefixes: page.filter((path) => path.endsWith("/")),
      entries: page.filter((path) => !path.endsWith("/")).map((key) => ({ ...entry, key })),
      cursor: paths.length > 3 ? "more" : null,
    };
  });
  const shown = () =>
    tree.rows.value
      .map(({ kind, path }) => (kind === "more" || kind === "earlier" ? `(${kind})` : path))
      .join(" ");
  return { store, tree, shown };
}

test("a level loads page by page, and overlapping requests load a page once", async () => {
  const { store, tree, shown } = setUp(["a", "b", "c/1", "c/2", "d", "e"]);
  await Promise.all([tree.loadMore(""), tree.loadMore("")]);
  assert.deepEqual([shown(), store.reads], ["a b c/ (more)", 1]);
  await tree.loadMore("");
  assert.equal(shown(), "a b c/ d e");
});

test("a small level lists prefixes first, and a single prefix opens by itself", async () => {
  const { tree, shown } = setUp(["x/a", "x/b/1"]);
  await tree.loadMore("");
  await tree.loadMore("x/");
  assert.equal(shown(), "x/ x/b/ x/a");
});

test("revealing a distant key does not read the keys before it", async () => {
  const { store, tree, shown } = setUp([
    "z",
    ...Array.from({ length: 90 }, (_, i) => `d/${10 + i}`),
  ]);
  await tree.reveal(["d/"], "d/70");
  assert.deepEqual([shown(), store.reads], ["d/ (earlier) d/70 d/71 d/72 (more) z", 3]);
  await tree.loadFromStart("d/");
  assert.equal(shown(), "d/ d/10 d/11 d/12 (more) z");
});

test("revealing a key that was created after its level was read finds it", async () => {
  const { store, tree, shown } = setUp(["a", "c"]);
  await tree.loadMore("");
  store.keys.add("b");
  await tree.reveal([], "b");
  assert.equal(shown(), "a b c");
});

test("a refresh rereads only the visible rows, and only after a change", async () => {
  const { store, tree, shown } = setUp([..."bcdefghij"]);
  for (let page = 0; page < 3; page++) await tree.loadMore("");
  store.keys.delete("f");
  store.keys.add("ee").add("a");
  store.revision++;
  await tree.refresh(tree.rows.value.slice(3, 5), store.revision);
  assert.equal(shown(), "b c d e ee g h i j");
  await tree.refresh(tree.rows.value.slice(0, 2), store.revision);
  assert.equal(shown(), "a b c d e ee g h i j");
  const { reads } = store;
  await tree.refresh(tree.rows.value.slice(0, 2), store.revision);
  assert.equal(store.reads, reads);
});

test("a refresh of outdated rows does not move the window away from a revealed key", async () => {
  const { store, tree, shown } = setUp([..."abcdefghij"]);
  await tree.loadMore("");
  const rendered = tree.rows.value;
  await Promise.all([tree.reveal([], "g"), tree.refresh(rendered, store.revision)]);
  await tree.refresh(rendered, store.revision);
  assert.equal(shown(), "(earlier) g h i (more)");
});

test("a revealed key stays loaded, however responses, refreshes and stale renders interleave", async () => {
  const keys = [..."abcdefghij"].flatMap((name) => [name, `h/${name}`]);
  for (const seed of searchSeeds("1-200")) {
    const random = new SeededRandom(seed);
    const pending: (() => void)[] = [];
    const { store, tree } = setUp(keys, () => new Promise((resolve) => pending.push(resolve)));
    const key = random.pick(keys.filter((one) => one.startsWith("h/")));
    const renders = [tree.rows.value];
    void tree.reveal(["h/"], key);
    for (let step = 0; step < 20 || pending.length > 0; step++) {
      const rows = random.pick(renders).slice(random.pick([0, 1, 2, 3]));
      if (step < 20 && random.chance(1, 2)) void tree.refresh(rows, ++store.revision);
      for (const { kind, parent } of rows)
        if (step < 20 && kind === "more" && random.chance(1, 3)) void tree.loadMore(parent);
      if (random.chance(1, 2)) pending.reverse();
      pending.pop()?.();
      await setImmediate();
      renders.push(tree.rows.value);
    }
    assert.ok(
      tree.rows.value.some(({ path }) => path === key),
      `KVORUM_SEEDS=${seed}-${seed}`,
    );
  }
});

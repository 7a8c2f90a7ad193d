import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "@kvorum/base";
import { testSeeds } from "@kvorum/base/testing";
import { parse, stringify } from "yaml";
import { merge } from "./merge.ts";

function merged(base: string, mine: string, theirs: string, key = "k"): string {
  const result = merge(key, base, mine, theirs);
  return "text" in result ? result.text : `no merge: ${result.reason}`;
}

test("an edit stays in its object after the other side has sorted the keys", () => {
  const base = '{"staging":{"replicas":1,"debug":false},"prod":{"replicas":3,"debug":false}}';
  assert.equal(
    merged(
      base,
      base.replace("false", "true"),
      '{"prod":{"debug":false,"replicas":5},"staging":{"debug":false,"replicas":1}}',
    ),
    '{"prod":{"debug":false,"replicas":5},"staging":{"debug":true,"replicas":1}}',
  );
});

test("overlapping changes are named, and a list is one value", () => {
  const list = (...items: string[]) => JSON.stringify({ up: { hosts: items } }, null, 2);
  assert.equal(
    merged(list("a", "b"), list("a", "B"), list("b", "c")),
    "no merge: both edits change up.hosts",
  );
  assert.equal(
    merged('{"a":{"x":1},"b":2}', '{"b":3}', '{"a":{"x":5}}'),
    "no merge: both edits change a, b",
  );
  assert.equal(merged("[1]", "[2]", "[3]"), "no merge: both edits change the whole value");
  assert.equal(merged('{"a":1}', '{"a":2}', '{"a":2.0,"b":1}'), '{"a":2.0,"b":1}');
  assert.match(merged('{"a":1}', '{"a":2,}', '{"a":1,"b":1}'), /your edit is not valid JSON/);
  assert.match(
    merged('{"a":1}', '{"a":2}', '{"b":1,"b":2}'),
    /the stored value .* duplicate field/,
  );
});

test("a merge keeps the stored spacing, digits and comments", () => {
  const id = "12345678901234567890";
  assert.equal(
    merged(
      `{"a":1,"id":${id}0}`,
      `{\n  "a": 1.50,\n  "id": ${id}1\n}`,
      `{ "id": ${id}0, "a": 1, "e": { } }\n`,
    ),
    `{ "id": ${id}1, "a": 1.50, "e": { } }\n`,
  );
  assert.equal(
    merged("a: 1\nb:\n  c: 2\n", `a: ${id}\nb:\n  c: 2\n`, "# note\nb:\n    c: 0x10 # hex\na: 1\n"),
    `# note\nb:\n    c: 0x10 # hex\na: ${id}\n`,
  );
  assert.equal(
    merged("a: 1\nb: 2\nc: 3\n", "a: 1 # mine\nb: 2\nc: 3\n", "a: 1\nb: 2\nc: 4\n"),
    "a: 1 # mine\nb: 2\nc: 4\n",
  );
});

test("a YAML merge writes every scalar and key as it was written", () => {
  const rest =
    "mode: 0755\nzip: 01234\nf: 0.12345678901234567890\ne: 1e3\n443: +1\nnone:\ni: !!int 07\n";
  assert.equal(
    merged("a: 1\nb: 1\n", "a: 2\nb: 1\n", `b: 2\na: 1\n${rest}`),
    `b: 2\na: 2\n${rest}`,
  );
  assert.equal(
    merged("a: 1\nb: 1\n", `a: 1\nb: 1\n${rest}`, "b: 2\na: 1\n"),
    `b: 2\na: 1\n${rest}`,
  );
});

test("an edit of a YAML scalar's digits, quotes or tag is kept", () => {
  for (const [before, after] of [
    ["1.1", "1.10"],
    ["644", "0644"],
    ["yes", "'yes'"],
    ["!Ref x", "!Sub x"],
    ["!And [x]", "!Or [x]"],
  ]) {
    const text = merged(`v: ${before}\nb: 1\n`, `v: ${after}\nb: 1\n`, `b: 2\nv: ${before}\n`);
    assert.equal(text, `b: 2\nv: ${after}\n`);
  }
  assert.equal(merged("v: x\nb: 1\n", "v: z\nb: 1\n", 'b: 2\nv: "x"\n'), "b: 2\nv: z\n");
});

test("a YAML merge loses no comment that one side has added", () => {
  const base = "a: 1\nb: 1\n";
  assert.equal(merged(base, "a: 2\nb: 1\n", "a: 1 # theirs\nb: 2\n"), "a: 2 # theirs\nb: 2\n");
  assert.equal(merged(base, `${base}# new\nc: 1\n`, "a: 1\nb: 2\n"), "a: 1\nb: 2\n# new\nc: 1\n");
  assert.equal(
    merged(base, "a: 1 # mine\nb: 1\n", "a: 1\nb: 2\n"),
    'no merge: the comment "# mine" would be lost',
  );
});

test("an edit does not move to another YAML document, list item or quoted key", () => {
  const item = (name: string, replicas = 1) =>
    `  name: ${name}\n  x: 1\n  replicas: ${replicas}\n  z: 1\n`;
  const stream = (...items: string[]) => items.join("---\n").replaceAll("  ", "");
  const list = (...items: string[]) => items.map((one) => `-${one.slice(1)}`).join("");
  const [a, b] = [item("a"), item("b")];
  for (const join of [stream, list]) {
    for (const theirs of [join(b, a), join(b)])
      assert.match(
        merged(join(a, b), join(item("a", 5), b), theirs),
        /both edits change document 1$/,
      );
  }
  assert.equal(
    merged(stream(a, b), stream(item("a", 5), b), stream(a, item("b", 2))),
    stream(item("a", 5), item("b", 2)),
  );
  const field = (name: string, middle = 2) => `"${name}":\n  - 1\n  - ${middle}\n  - 3\n`;
  assert.equal(
    merged(field("a") + field("b"), field("a", 9) + field("b"), field("b") + field("a")),
    field("b") + field("a", 9),
  );
});

test("YAML is not merged if an alias would carry the edit to another field", () => {
  const result = merged(
    "a: {x: 1}\nb: {x: 1}\n",
    "a: {x: 2}\nb: {x: 1}\n",
    "a: &s {x: 1}\nb: *s\n",
  );
  assert.match(result, /^no merge: .*other fields/);
});

test("other text merges by lines", () => {
  assert.equal(merged("a\nb\nc\n", "A\nb\nc\n", "a\nb\nC\n", "k.yaml"), "A\nb\nC\n");
  assert.match(merged("a\nb\n", "A\nb\n", "a\nB\n"), /adjacent lines/);
});

type Side = "mine" | "theirs";
/** Returns a field's value after the given sides' edits, or undefined if it does not exist then. */
type Field = (sides: readonly Side[], shuffle: boolean) => unknown;

function randomObject(random: SeededRandom, depth: number): Field {
  const leaf = () => [0, 1, false, null, "x", "1", [1, { a: 0 }], {}][random.below(8)];
  const fields = ["a", "b", "c", "1"].map((name): [string, Field] => {
    if (depth < 2 && random.chance(1, 3)) return [name, randomObject(random, depth + 1)];
    const editor = (["mine", "theirs", null, null] as const)[random.below(4)];
    const [before, after] = [0, 1].map(() => (random.chance(1, 4) ? undefined : leaf()));
    return [name, (sides) => (editor && sides.includes(editor) ? after : before)];
  });
  return (sides, shuffle) => {
    const ordered = fields
      .map((field) => ({ field, rank: shuffle ? random.below(100) : 0 }))
      .sort((a, b) => a.rank - b.rank);
    const entries = ordered.map(({ field: [name, value] }) => [name, value(sides, shuffle)]);
    return Object.fromEntries(entries.filter(([, value]) => value !== undefined));
  };
}

test("a merge of reordered and reformatted documents has exactly both sides' changes", () => {
  for (const seed of testSeeds("300")) {
    const random = new SeededRandom(seed);
    const document = randomObject(random, 0);
    const isYaml = seed % 2 === 0;
    const textOf = (...sides: Side[]) => {
      const value = document(sides, true);
      if (!isYaml) return JSON.stringify(value, null, ["", "  ", "\t"][random.below(3)]);
      return stringify(value, {
        indent: 2 + random.below(3),
        indentSeq: random.chance(1, 2),
        aliasDuplicateObjects: false,
      });
    };
    const text = merged(textOf(), textOf("mine"), textOf("theirs"), isYaml ? "k.yaml" : "k");
    assert.doesNotMatch(text, /^no merge/, `seed ${seed}`);
    assert.deepEqual(
      isYaml ? parse(text) : JSON.parse(text),
      document(["mine", "theirs"], false),
      `seed ${seed}`,
    );
  }
});

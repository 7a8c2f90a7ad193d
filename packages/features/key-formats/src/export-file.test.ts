import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "@kvorum/base";
import { searchSeeds } from "@kvorum/base/testing";
import { fromBytes } from "./bytes.ts";
import { JSON_EXPORT, YAML_EXPORT } from "./export-file.ts";
import { entriesOf, parseImport } from "./import-file.ts";

const FRAGMENTS = [
  ..."\n\n\n\n   \t\r\0\x1b\x7f\x85\xa0\u2028\u3000\ufeff\uffff\u{e0001}😀:#-?'\"\\|>&*!%@`~,[]{}=/.",
  ..."007 no 1.10 null true 0 配置 a b --- ... << entries __proto__".split(" "),
  "long".repeat(260),
];

for (const seed of searchSeeds("1-3")) {
  test(`an import restores every byte of an export, seed ${seed}`, () => {
    const random = new SeededRandom(seed);
    const text = () =>
      Array.from({ length: random.below(7) }, () => random.pick(FRAGMENTS)).join("");
    const binary = () => text() + fromBytes(random.bytes(random.below(4)));
    for (let round = 0; round < 100; round++) {
      for (const [format, next] of [
        [YAML_EXPORT, text],
        [JSON_EXPORT, binary],
      ] as const) {
        const pairs = [...new Map(Array.from({ length: random.below(8) }, () => [next(), next()]))];
        const lines = pairs.map(([key, value], i) => format.entry({ key, value }, i));
        const file = format.start(1) + lines.join("") + format.end(lines.length);
        assert.doesNotMatch(file, /[^\P{C}\n\t]|[ \t]\n/u);
        for (const saved of [file, `\ufeff${file.replaceAll("\n", "\r\n")}`]) {
          const entries = entriesOf(parseImport(Buffer.from(saved), ""), { prefix: "/" })!;
          assert.deepEqual(
            entries.map(({ key, value }) => [key.slice(1), value]),
            pairs,
          );
        }
      }
    }
  });
}

test("a YAML export is rejected wherever it is cut, and accepted with keys after its end", () => {
  const entries = ["1", "# end of export\n# end of export\n", "long value"].map((value, i) =>
    YAML_EXPORT.entry({ key: `k${i}`, value }, i),
  );
  const file = YAML_EXPORT.start(1) + entries.join("") + YAML_EXPORT.end(entries.length);
  const count = (text: string, flattens = false) =>
    parseImport(Buffer.from(text), "a.yaml", { flattens }).items!.length;
  for (let length = 0; length < file.length - 1; length++)
    assert.throws(() => count(file.slice(0, length)), /truncated export|is empty/, `${length}`);
  const cut = file.slice(0, file.indexOf("k2"));
  assert.throws(() => count(cut, true), /truncated export/);
  assert.throws(() => count(cut + file.replaceAll("\nk", "\nother")), /truncated export/);
  assert.deepEqual([count(`${file}added: 1\n`), count(entries.join(""))], [4, 3]);
});

test("YAML is readable, and quotes what other tools would convert", () => {
  for (const [value, yaml] of [
    ["8080", "8080"],
    ["007", "'007'"],
    ["no", "'no'"],
    ["1.10", "'1.10'"],
    ["", "''"],
    ["配置", "配置"],
    ['{"a":1}', `'{"a":1}'`],
    ["a\n\nb\n", "|\n  a\n\n  b"],
    ["a\n\n", '"a\\n\\n"'],
  ] as const)
    assert.equal(YAML_EXPORT.entry({ key: "app/a", value }, 0), `app/a: ${yaml}\n`);
});

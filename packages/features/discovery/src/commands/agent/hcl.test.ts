import assert from "node:assert/strict";
import { test } from "node:test";
import { CatalogError } from "@kvorum/catalog";
import * as fc from "fast-check";
import { parseHcl } from "./hcl.ts";

/** A value and one way to write it. */
type Written<Value = unknown> = readonly [value: Value, text: string];

const gap = fc.constantFrom(" ", "\n", "\r\n\t", ' # "}\n', " // [\r\n", " /* {\n */ ");
const string = fc
  .string({
    unit: fc.oneof(
      fc.constantFrom(...'"\\\n#/*{}$'),
      fc.string({ unit: "grapheme", maxLength: 1 }),
    ),
  })
  .map((text): Written<string> => [text, JSON.stringify(text).replace(/\$\{/g, "\\x24{")]);
const name = fc.oneof(
  string,
  fc.stringMatching(/^[a-z_][\w.-]{0,8}$/).map((one): Written<string> => [one, one]),
);
const scalar = fc.oneof(
  string,
  fc.oneof(fc.integer(), fc.boolean()).map((one): Written => [one, String(one)]),
);

function body(depth: number): fc.Arbitrary<Written> {
  const object = (depth === 0 ? fc.constant<Written>([{}, ""]) : body(depth - 1)).map(
    ([value, text]): Written => [value, `{${text}}`],
  );
  const assigned = fc.oneof(
    scalar.map(([value, text]): Written => [value, `=${text}`]),
    fc
      .tuple(object, fc.constantFrom("", "= "))
      .map(([[value, text], sign]): Written => [[value], sign + text]),
    fc
      .tuple(fc.array(fc.oneof(scalar, object), { maxLength: 3 }), gap)
      .map(
        ([items, space]): Written => [
          items.map(([value]) => value),
          `=${space}[${items.map(([, text]) => text).join(`,${space}`)}]`,
        ],
      ),
  );
  return fc
    .uniqueArray(fc.tuple(name, assigned, gap, fc.constantFrom("", ",")), {
      selector: ([[key]]) => key,
      maxLength: 4,
    })
    .map((fields) => [
      Object.fromEntries(fields.map(([[key], [value]]) => [key, value])),
      fields
        .map(([[, key], [, text], space, comma]) => key + space + text + comma + space)
        .join(""),
    ]);
}

test("a document is read back in any layout", async () => {
  await fc.assert(fc.property(body(2), ([value, text]) => assert.deepEqual(parseHcl(text), value)));
});

test("a file that is truncated inside a block is rejected with a line", async () => {
  await fc.assert(
    fc.property(body(2), fc.nat(), ([, text], length) =>
      assert.throws(
        () => parseHcl(`a {${text.slice(0, length % (text.length + 1))}`),
        (error) => error instanceof CatalogError && /line \d+/.test(error.message),
      ),
    ),
  );
});

test("labels, repeated blocks, numbers, escapes and heredocs", () => {
  for (const [text, a] of [
    ['a "b" { c = 1 } a {}', [{ b: [{ c: 1 }] }, {}]],
    ["a = [0x1F, 010, -1.5, 1e3,]", [31, 8, -1.5, 1000]],
    ['a = "\\303\\xa9\\U0001F600"', "é😀"],
    [`a = "\${f("x")}"`, `\${f("x")}`],
    ['a = <<E\r\n "E\r\nE\r\n', ' "E\n'],
    ["a = <<-E\n  x\n   y\n  E\n", "x\n y\n"],
  ] as const)
    assert.deepEqual(parseHcl(text), { a }, text);
  assert.throws(() => parseHcl("\na = web"), /line 2, column 5: .*double quotes/);
  assert.throws(() => parseHcl('a = "C:\\dir"'), /backslash/);
  assert.throws(() => parseHcl(`a = ${"[".repeat(1e5)}`), /nesting/);
});

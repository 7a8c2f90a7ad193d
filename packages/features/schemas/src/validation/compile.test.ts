import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { checkSchema } from "./check-schema.ts";
import { compile, compileStored } from "./compile.ts";

const DRAFT_7 = "http://json-schema.org/draft-07/schema#";

const reason = (schema: unknown, text: string | Buffer, values: "json" | "yaml" = "json") => {
  checkSchema(schema);
  return compile({ schema, values })(Buffer.from(text));
};

test("a violation names the field and the rule, but never a value", () => {
  const a = (schema: object) => ({ properties: { a: schema } });
  for (const [schema, text, expected] of [
    [a({ type: "integer" }), '{"a":"s3cret"}', 'field "/a" must be integer (type)'],
    [
      a({ pattern: "^\\d+$" }),
      '{"a":"s3cret"}',
      'field "/a" must match pattern "^\\d+$" (pattern)',
    ],
    [a({ format: "email" }), '{"a":"s3cret"}', 'field "/a" must match format "email" (format)'],
    [
      a({ anyOf: [{ const: 1 }, { const: 2 }] }),
      '{"a":3}',
      'field "/a" must match a schema in anyOf (anyOf)',
    ],
    [a({ if: false, else: { maximum: 1 } }), '{"a":3}', 'field "/a" must be <= 1 (maximum)'],
    [a({ multipleOf: 0.01 }), '{"a":19.995}', 'field "/a" must be a multiple of 0.01 (multipleOf)'],
    [a({ multipleOf: 0.01 }), '{"a":19.99}', null],
    [
      a({ propertyNames: { maxLength: 1 } }),
      '{"a":{"bc":1}}',
      'field "/a/bc" is not allowed (propertyNames)',
    ],
    [
      { $defs: { "é/": { pattern: "^é$" } }, items: { $ref: "#/$defs/é~1" } },
      '["s3cret"]',
      'field "/0" must match pattern "^é$" (pattern)',
    ],
    [
      { items: { contains: { const: 1 } } },
      "[[1],[]]",
      'field "/1" must contain a matching item (contains)',
    ],
    [
      { required: ["constructor"] },
      "{}",
      "it must have required property 'constructor' (required)",
    ],
    [
      { additionalProperties: false },
      '{"\\n":1}',
      'field "/\\n" is not allowed (additionalProperties)',
    ],
    [true, '{"a":s3cret}', "it is not valid JSON"],
    [true, "", "it is not valid JSON"],
    [true, Buffer.of(0x22, 0xff, 0x22), "it is not UTF-8"],
    [{ items: { $ref: "#" } }, `${"[".repeat(1e5)}${"]".repeat(1e5)}`, "it is nested too deeply"],
    [{ type: "object" }, " {}\r\n", null],
  ] as const) {
    assert.equal(reason(schema, text), expected);
  }
});

test("a value is rejected if common parsers reject it or read it differently", async () => {
  for (const [text, expected] of [
    ["\uFEFF{}", /byte order mark/],
    ['{"a":"text","a":1}', /duplicate JSON key/],
    ['[{"a":{"b":1},"\\u0061":1}]', /duplicate JSON key/],
    ["[1e999]", /not finite/],
    [`${"[".repeat(1001)}${"]".repeat(1001)}`, /nested too deeply/],
  ] as const) {
    assert.match(reason(true, text)!, expected);
  }
  assert.equal(reason(true, `${"[".repeat(1000)}${"]".repeat(1000)}`), null);
  assert.equal(reason({ type: "integer" }, "123456789012345678901234567890"), null);
  assert.equal(reason({ required: ["a"] }, "\uFEFFa: 1", "yaml"), null);
  assert.match(reason({ maximum: 1 }, ".nan", "yaml")!, /not finite/);
  assert.match(reason(true, "1: a\n'1': b", "yaml")!, /duplicate YAML key/);
  assert.match(reason(true, "&a [*a]", "yaml")!, /nested too deeply/);
  const validate = compile({ schema: true, values: "json" });
  await fc.assert(
    fc.property(fc.json(), (text) => validate(Buffer.from(text)) === null),
    { seed: 1 },
  );
});

test("uniqueItems agrees with a comparison of all pairs, also in long lists and under not", async () => {
  const item = fc.jsonValue({ maxDepth: 2 });
  const padding = Array.from({ length: 40 }, (_, at) => ({ padding: at }));
  const reordered = (value: unknown) =>
    JSON.stringify(value, (_, one) =>
      one && typeof one === "object" && !Array.isArray(one)
        ? Object.fromEntries(Object.entries(one).reverse())
        : one,
    );
  const unique = compile({ schema: { items: { uniqueItems: true } }, values: "json" });
  const notUnique = compile({ schema: { items: { not: { uniqueItems: true } } }, values: "json" });
  const property = fc.property(fc.array(item, { maxLength: 6 }), fc.boolean(), (items, repeats) => {
    const texts = [
      ...items.map((one) => JSON.stringify(one)),
      ...items.slice(0, +repeats).map(reordered),
    ];
    const expected = unique(Buffer.from(`[[${texts}]]`)) === null;
    const long = Buffer.from(`[[${[...padding.map(reordered), ...texts]}]]`);
    assert.equal(
      unique(long),
      expected ? null : 'field "/0" must not have duplicate items (uniqueItems)',
    );
    assert.equal(notUnique(long) === null, !expected);
  });
  await fc.assert(property, { seed: 1, numRuns: 300 });
  // Comparing all pairs would take minutes.
  const list = Array.from({ length: 100_000 }, (_, id) => ({ id }));
  assert.equal(unique(Buffer.from(JSON.stringify([list]))), null);
  assert.match(unique(Buffer.from(JSON.stringify([[...list, { id: 99_999 }]])))!, /uniqueItems/);
});

test("OpenAPI's nullable and number formats are enforced, also outside $defs", () => {
  const port = { type: "integer", format: "int32", nullable: true };
  const schema = { $ref: "#/components/schemas/port", components: { schemas: { port } } };
  const validate = compileStored(JSON.stringify({ schema, values: "json" }));
  const verdicts = ["null", "1", "2147483648", '"1"'].map(
    (text) => validate(Buffer.from(text)) === null,
  );
  assert.deepEqual(verdicts, [true, true, false, false]);
});

test("YAML values are parsed with merges, and their errors quote no text", () => {
  const schema = { properties: { b: { required: ["port"] } } };
  assert.equal(reason(schema, "a: &a {port: 1}\nb: {<<: *a}", "yaml"), null);
  assert.equal(reason(schema, "a: 1\nb: s3cret: x", "yaml"), "it is not valid YAML (line 2)");
  assert.equal(reason(schema, "- a: 1\n  'a': 2", "yaml"), "it has a duplicate YAML key");
  assert.match(reason(schema, "a: 1\n---\nb: {}", "yaml")!, /not valid YAML/);
  assert.match(reason(schema, "a: *s3cret", "yaml")!, /^it has an undefined YAML alias/);
});

test("$schema selects the draft", () => {
  assert.match(reason({ $schema: DRAFT_7, items: [{ type: "string" }] }, "[1]")!, /must be string/);
  assert.match(reason({ prefixItems: [{ type: "string" }] }, "[1]")!, /must be string/);
});

test("each pattern is its own, and takes linear time", () => {
  const schema = { properties: { a: { pattern: "^(a+)+$" }, b: { pattern: "^b$" } } };
  assert.equal(reason(schema, '{"a":"aa","b":"b"}'), null);
  assert.match(reason(schema, `{"a":"${"a".repeat(100)}!"}`)!, /pattern/);
});

test("unusable schemas are rejected, as are keywords that would have no effect", () => {
  for (const [schema, message] of [
    [{ $ref: "https://example.com/other.json" }, /cannot resolve the reference/],
    [{ pattern: "(?=a)" }, /error parsing regexp/],
    [{ type: "text" }, /schema is invalid/],
    [{ $async: true }, /\$async/],
    [{ $schema: "http://json-schema.org/draft-04/schema#" }, /draft 7/],
    [{ requred: [] }, /unknown keyword "requred"\. .*"x-requred"/],
    [{ items: { port: { type: "integer" } } }, /unknown keyword "port" in \/items\./],
    [{ $defs: { unused: { id: { type: "string" } } } }, /unknown keyword "id" in \/\$defs\/unused/],
    [{ additionalItems: false }, /belongs to draft 2019-09/],
    [{ $schema: DRAFT_7, unevaluatedProperties: false }, /belongs to draft 2020-12/],
    [{ patternProperties: { "(a)\\1": true } }, /RE2's syntax/],
    [null, /must be an object/],
  ] as const) {
    assert.throws(() => reason(schema, "1"), message);
  }
});

test("annotations are accepted, with a warning if they look like a restriction", () => {
  const annotated = {
    "x-owner": { a: 1 },
    markdownDescription: "",
    example: { b: 1 },
    const: { c: 1 },
  };
  assert.deepEqual(checkSchema({ properties: { requred: annotated } }), []);
  assert.deepEqual(checkSchema({ format: "uint16" }), ['the format "uint16" is not checked']);
  assert.equal(reason({ format: "path" }, '"any"'), null);
  const items = { $ref: "#", maximum: 1 };
  assert.match(
    checkSchema({ $schema: DRAFT_7, items }).join(),
    /ignores the keywords next to \$ref in \/items/,
  );
});

test("a stored schema that cannot be compiled rejects every value", () => {
  const validate = compileStored('{"values":"json","schema":null}');
  assert.match(validate(Buffer.from("1"))!, /stored schema is invalid/);
});

const STRING = { type: "string" };
const withA = (a: object, others = {}) => ({ properties: { a, ...others } });

test("an $id that no reference uses may be repeated, or may not be a URL", () => {
  const shared = { $id: "Name", ...STRING };
  for (const schema of [
    withA(shared, { b: shared }),
    { $schema: DRAFT_7, ...withA({ $id: "#/properties/b", ...STRING }, { b: {} }) },
    { $id: "https://<domain>/a.json", ...withA({ $ref: "#/$defs/s" }), $defs: { s: STRING } },
    { $id: "urn:acme:a", ...withA({ $ref: "Name" }), $defs: { shared } },
  ]) {
    assert.equal(reason(schema, '{"a":"b"}'), null);
    assert.match(reason(schema, '{"a":1}')!, /must be string/);
  }
});

test("checkSchema() rejects a schema that does not compile", () => {
  const schema = { "x-a": { $ref: "http://[" } };
  assert.throws(() => compile({ schema, values: "json" }), /Invalid URL/);
  assert.throws(() => checkSchema(schema), /Invalid URL/);
});

test("the schemas that only 0.14.0 accepts are still enforced", () => {
  const embedded = { $id: "https://example.com/s", $schema: DRAFT_7, ...STRING };
  for (const [schema, valid] of [
    [{ ...withA(STRING), $defs: { unused: { $ref: "other.json" } } }, '"b"'],
    [{ ...withA({ $ref: embedded.$id }), $defs: { embedded } }, '"b"'],
    [{ ...withA({ $ref: "#/" }), type: "object" }, "{}"],
    [withA({ $ref: "http://json-schema.org/schema#" }), "{}"],
  ] as const) {
    assert.throws(() => checkSchema(schema), /cannot resolve|the same draft/);
    const validate = compileStored(JSON.stringify({ schema, values: "json" }));
    assert.equal(validate(Buffer.from(`{"a":${valid}}`)), null);
    assert.match(validate(Buffer.from('{"a":1}'))!, /must be (string|object)/);
  }
});

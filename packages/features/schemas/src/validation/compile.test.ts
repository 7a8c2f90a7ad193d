import assert from "node:assert/strict";
import { test } from "node:test";
import { compile, compileStored } from "./compile.ts";

const reason = (schema: unknown, text: string | Buffer, values: "json" | "yaml" = "json") =>
  compile({ schema, values }, { warn() {} })(Buffer.from(text));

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
    [a({ type: "number" }), '{"a":1e999}', 'field "/a" must be number (type)'],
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
    [{ type: "object" }, "\uFEFF{}\r\n", null],
  ] as const) {
    assert.equal(reason(schema, text), expected);
  }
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
  const $schema = "http://json-schema.org/draft-07/schema#";
  assert.match(reason({ $schema, items: [{ type: "string" }] }, "[1]")!, /must be string/);
  assert.match(reason({ prefixItems: [{ type: "string" }] }, "[1]")!, /must be string/);
});

test("each pattern is its own, and takes linear time", () => {
  const schema = { properties: { a: { pattern: "^(a+)+$" }, b: { pattern: "^b$" } } };
  assert.equal(reason(schema, '{"a":"aa","b":"b"}'), null);
  assert.match(reason(schema, `{"a":"${"a".repeat(100)}!"}`)!, /pattern/);
});

test("unusable schemas are rejected, and unknown keywords are reported", () => {
  for (const [schema, message] of [
    [{ $ref: "https://example.com/other.json" }, /can't resolve reference/],
    [{ pattern: "(?=a)" }, /error parsing regexp/],
    [{ type: "text" }, /schema is invalid/],
    [{ $async: true }, /\$async/],
    [{ $schema: "http://json-schema.org/draft-04/schema#" }, /draft 7/],
    [{ format: "colour" }, /unknown format/],
    [null, /must be an object/],
  ] as const) {
    assert.throws(() => reason(schema, "1"), message);
  }
  const warnings: string[] = [];
  compile({ schema: { requred: [] }, values: "json" }, { warn: (one) => warnings.push(one) });
  assert.match(warnings.join(), /unknown keyword: "requred"/);
});

test("a stored schema that cannot be compiled rejects every value", () => {
  const validate = compileStored({ prefix: "p", values: "json", version: 1, schema: null });
  assert.match(validate(Buffer.from("1"))!, /stored schema is invalid/);
});

import assert from "node:assert/strict";
import { test } from "node:test";
import { withAdvice } from "./format-error.ts";
import { entriesOf, parseImport } from "./import-file.ts";

const parse = (text: string, name = "-") =>
  parseImport(Buffer.from(text), name, { flattens: true });
const flat = (text: string, name?: string) =>
  entriesOf(parse(text, name), {})!
    .map(({ key, value }) => `${key}=${value}`)
    .join(" ");

test("paths become keys, and scalars stay as written", () => {
  assert.equal(flat("{db: {hosts: [a, b]}}"), "db/hosts/0=a db/hosts/1=b");
  assert.equal(
    flat("- [007, no, 'null', !!str ~, {}, [], a: b]"),
    "0/0=007 0/1=no 0/2=null 0/3=~ 0/4= 0/5= 0/6/a=b",
  );
  const json =
    '{\r\n\t"entries":[1.10,18446744073709551615],\r\n\t"<<":{"a":"\\ud83d\\ude00\\/"}\r\n}';
  assert.equal(flat(json, "a.json"), "entries/0=1.10 entries/1=18446744073709551615 <</a=😀/");
});

test("a null is named, and produces no key", () => {
  const text = "a:\nb: [~, x, null]\nc: {d}\ne:\n-\n";
  assert.deepEqual([flat(text), parse(text).nulls], ["b/1=x", ["a", "b/0", "b/2", "c/d", "e/0"]]);
});

test("an alias refers to the latest anchor, and a merge is shallow", () => {
  assert.equal(flat("a: &x '1'\nb: *x\nc: &x [2]\nd: *x"), "a=1 b=1 c/0=2 d/0=2");
  for (const start of ["", "%YAML 1.1\n---\n"])
    assert.equal(
      flat(`${start}a: &a {x: {y: 1}, z: 1}\nb: {x: 2, <<: [*a, {z: 3, w: 3}]}`),
      "a/x/y=1 a/z=1 b/x=2 b/z=1 b/w=3",
    );
});

test("an ambiguous or invalid document is rejected with its lines", () => {
  for (const [text, message] of [
    ["a/b: 1\na:\n  b: 2", /Lines 1 and 3 both define "a\/b"/],
    ["a: {b: 1}\na: {c: 1}", /Lines 1 and 2/],
    ["<<: {b: 1}\n<<: {c: 1}", /Lines 1 and 2/],
    ["a: 1\n---\nb: 2", /Lines 1 and 2 each start/],
    ["a:\n  b: *.txt", /Line 2 .*Quote it/],
    ["a:\n  b: #fff", /Line 2 .*Quote it/],
    ["a: !Join [b]", /Quote it/],
    ["a: {{ b }}", /as a key/],
    ["<<: 1", /must merge a mapping/],
    ["a: &a [*a]", /contains itself/],
    ["a: &a {<<: *a}", /contains itself/],
    [`${"[".repeat(65)}${"]".repeat(65)}`, /64 levels/],
    [`? ${"p".repeat(4096)}\n: {a: 1}`, /Line 2 has parents whose names exceed 4096/],
  ] as const)
    assert.throws(() => flat(text), message);
  assert.throws(() => flat('{"password": hunter}', "a.json"), /not valid JSON(?!.*hunter)/);
  assert.throws(() => flat("a: 1", "a.csv"), /Only YAML and JSON/);
});

test("without an option, the error names the ways to read the file", () => {
  for (const [text, advice] of [
    ["a: {b: 1}", /FLATTEN.*WHOLE/],
    ["- a", /FLATTEN.*WHOLE/],
    ["a: 1\n---\na: 2", /NUMBER.*FLATTEN.*WHOLE/],
    ['{"a": [1]}', /FLATTEN.*WHOLE/],
    ['[{"name": "a"}]', /FLATTEN.*WHOLE/],
    ["listen 80;", /^(?!.*FLATTEN).*WHOLE/],
  ] as const)
    assert.throws(
      () => entriesOf(parseImport(Buffer.from(text), "-"), {}),
      (error: Error) =>
        advice.test(withAdvice(error, { flatten: "FLATTEN", document: "NUMBER", asKey: "WHOLE" })),
    );
});

test("an error does not quote a password that YAML reads as a tag", () => {
  assert.throws(() => parseImport(Buffer.from("password: !hunter2!"), "a.yml"), {
    message: "Line 1 is not valid YAML: A tag has no suffix.",
  });
});

test("one document is selected, and nothing is merged", () => {
  const text =
    "# License\n---\na: &x '1'\n...\n%TAG !s! tag:yaml.org,2002:\n---\nb: !s!str |\n  ---\n---\nc: @v@\n---\nd: *x\n---\n";
  for (const flattens of [true, false]) {
    const read = (document?: number, source = text, name = "a.yml") =>
      parseImport(Buffer.from(source), name, { flattens, document }).items;
    assert.deepEqual(
      [read(1), read(2)],
      [[{ key: "a", value: "1" }], [{ key: "b", value: "---\n" }]],
    );
    assert.throws(() => read(3), /Line 10 is not valid YAML/);
    assert.throws(() => read(4), /Line 12/);
    assert.throws(() => read(5), /Document 5 is empty/);
    for (const number of [undefined, 0, 1.5, 6])
      assert.throws(() => read(number), /Lines 2, 6, 9, 11 and 13 each start/);
    assert.throws(() => read(undefined, "---\n".repeat(150)), /99, 100 and 50 more each/);
    assert.deepEqual(read(1, "a: 1"), read(1));
    assert.throws(() => read(2, "a: 1"), /no document 2/);
    assert.throws(() => read(1, "a: 1", "a.env"), /only in a YAML or .properties file/);
  }
});

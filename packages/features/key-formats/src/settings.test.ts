import assert from "node:assert/strict";
import { test } from "node:test";
import { parseEnv } from "node:util";
import * as fc from "fast-check";
import { withAdvice } from "./format-error.ts";
import { entriesOf, parseImport } from "./import-file.ts";
import { parseSettings } from "./settings.ts";

function read(text: string | Buffer, name: string, format?: string) {
  const entries = entriesOf(parseImport(Buffer.from(text), name, { format }), {})!;
  return Object.fromEntries(entries.map(({ key, value }) => [key, value]));
}

test("properties have Java's separators, escapes and continued lines", () => {
  const lines = [
    "\ufeff# x\\",
    "a = 1 ",
    " ! x",
    "b\\ c:\\u00e9\\t\\q",
    "d x,\\",
    "  #y\\\\",
    "e",
    "f==$a\\",
  ];
  for (const ending of ["\n", "\r\n", "\r"])
    assert.deepEqual(read(lines.join(ending), "a.properties"), {
      a: "1 ",
      "b c": "é\tq",
      d: "x,#y\\",
      e: "",
      f: "=$a",
    });
});

const PROFILE = "spring.config.activate.on-profile";

function keysOf(lines: string[], document?: number) {
  const { items } = parseImport(Buffer.from(lines.join("\r\n")), "a.properties", { document });
  return items!.map((item) => item!["key"]);
}

test("properties with Spring's profiles need a document", () => {
  for (const lines of [
    ["a=1", "#---", `${PROFILE}=dev`],
    ["#---", "a=1", "!--- ", "", `${PROFILE}=dev`, "#---"],
    ["a=1", "! x", "#---", "#---", `${PROFILE}=dev`],
    ["a=1", "# x", "", "#---", `${PROFILE}=dev`],
    ["a: 1", "#---", `${PROFILE}: dev`],
  ]) {
    for (const document of [undefined, 0, 1.5, 3])
      assert.throws(() => keysOf(lines, document), /each start a .properties document/);
    assert.deepEqual([keysOf(lines, 1), keysOf(lines, 2)], [["a"], [PROFILE]]);
  }
  assert.throws(
    () => keysOf(["spring.profiles=dev", "a=1", "#---", "b=1", "c=1"]),
    (error: Error) => {
      const advice = withAdvice(error, { flatten: "FLATTEN", document: "N", asKey: "KEY" });
      return /^Lines 1 and 4 .*use N, from 1 to 2/.test(advice) && !advice.includes("FLATTEN");
    },
  );
});

test("properties without a valid separator or without a profile are one document", () => {
  for (const between of [
    [" #---"],
    ["#----"],
    ["# x", "#---"],
    ["#---", "", "! x"],
    ["#---", "# x", "#---"],
  ]) {
    const lines = ["a=1", ...between, `${PROFILE}=dev`];
    assert.deepEqual([keysOf(lines), keysOf(lines, 1)], Array(2).fill(["a", PROFILE]));
    assert.throws(() => keysOf(lines, 2), /no document 2/);
  }
  assert.deepEqual(keysOf(["a=\\", "#---", `${PROFILE}=dev`]), ["a", PROFILE]);
  assert.equal(keysOf(["a=1", "#---", "spring.profiles.active=dev"]).length, 2);
});

test("quotes and a repeated key cause warnings, and Latin-1 is an error", () => {
  assert.match(parseImport(Buffer.from('a="b"'), "a.properties").warnings!.join(), /Quotes/);
  const bytes = Buffer.from("a=1\na=é");
  assert.deepEqual(read(bytes, "a.properties"), { a: "é" });
  assert.match(parseImport(bytes, "a.properties").warnings!.join(), /Line 2 .*line 1/);
  for (const name of ["a.properties", ".env"])
    assert.throws(() => read(Buffer.from("a=1\nb=é", "latin1"), name), /line 2 is not UTF-8/);
});

test(".env has quotes and comments, and expands nothing", () => {
  const text = `# x\r\nexport A=a#b # x\r\nB = '$A\\n # x'\nC="1\r\n\\n\\d" # x\nD= # x\nE=#fff\nF=C:\\new`;
  for (const name of [".env", "shop.ENV", "a/.env.local"])
    assert.deepEqual(read(text, name), {
      A: "a#b",
      B: "$A\\n # x",
      C: "1\n\n\\d",
      D: "",
      E: "#fff",
      F: "C:\\new",
    });
});

test("an invalid line is named, and not quoted", () => {
  for (const line of ["hunter", "B='hunter", 'B="a"hunter', 'B="a"#hunter', "=hunter"])
    assert.throws(() => read(`A=1\n${line}\nC=1`, ".env"), /Line 2 (?!.*hunter)/);
  assert.throws(() => read("a=1\nb=C:\\users", "a.properties"), /Line 2 .*\\u escape/);
  assert.throws(() => read("# a=1", "a.properties"), /is empty/);
});

test("a .properties or .env file with another meaning in JSON or YAML needs a format", () => {
  for (const name of ["a.properties", ".env"]) {
    assert.throws(() => read("a: 'b' # c", name), /Line 1 .*--format/);
    assert.throws(() => read('{\n"a": "b"\n}', name), /--format json/);
    assert.deepEqual(read('{"a": "b"}', name, "json"), { a: "b" });
    assert.deepEqual(read("a=b: c", name), { a: "b: c" });
    assert.deepEqual(read("a=b: c", name, "yaml"), { "a=b": "c" });
    assert.deepEqual(read("a: 'b' # c", name, "properties"), { a: "'b' # c" });
  }
  assert.deepEqual(read("a: b\nc:\n", "a.properties"), { a: "b", c: "" });
  assert.throws(() => parseImport(Buffer.from("a: '1'"), "a.properties"), /different meanings/);
  assert.deepEqual(read("a: 1\na: 2", "a.properties"), { a: "2" });
});

test("any escaped property is read back", async () => {
  const texts = fc
    .array(fc.constantFrom(..."an u\\\"'#!=:$é\t\n\r\u2028"))
    .map((all) => all.join(""));
  const property = fc.property(texts, (a) => {
    const quoted = JSON.stringify(a);
    const escaped = quoted.slice(1, -1).replaceAll(" ", "\\\n \\ ");
    assert.deepEqual(read(`a=${escaped}\nb=1`, "-", "properties"), { a, b: "1" });
  });
  await fc.assert(property, { seed: 1 });
});

test("a .env file is read as Node reads it, or rejected", async () => {
  const pieces = [..."anrt$= \t\u00a0\\\\\"'`", " #", "\nB=b"];
  const quotes = fc.constantFrom("", '"', "'", "`");
  let accepted = 0;
  const property = fc.property(quotes, fc.array(fc.constantFrom(...pieces)), (quote, parts) => {
    const text = `A=${quote}${parts.join("")}${quote}\n`;
    // Node continues a blank value on the next line.
    fc.pre(!/=[ \t]+\n/.test(text));
    let values: object;
    try {
      values = read(text, ".env");
    } catch (error) {
      assert.match((error as Error).message, /^Line \d+ /);
      return;
    }
    assert.deepEqual(values, { ...parseEnv(text) });
    accepted++;
  });
  await fc.assert(property, { seed: 1, numRuns: 2000 });
  assert.ok(accepted > 1000, `${accepted} files`);
  assert.deepEqual(read("A=`'b' #\nB=\"c\"`", ".env"), { A: "'b' #\nB=\"c\"" });
});

test("an escape that .env parsers read differently is rejected, and not decoded another way", () => {
  for (const character of 'rt"\\$')
    assert.throws(() => read(`A="a\\${character}b"`, ".env"), /Line 1 .*single quotes/);
});

test("a value in backticks, which a shell would run, is imported with a warning", () => {
  const { items, warnings } = parseSettings("A='`a`'\nB=`date`", "env");
  assert.deepEqual(
    items.map(({ value }) => value),
    ["`a`", "date"],
  );
  assert.deepEqual(warnings, ["Backticks are quotes and will not be stored, as on line 2."]);
});

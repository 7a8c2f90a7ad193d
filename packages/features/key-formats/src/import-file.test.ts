import assert from "node:assert/strict";
import { test } from "node:test";
import { formatExport } from "./export-file.ts";
import { entriesOf, type ImportChoices, parseImport } from "./import-file.ts";

const imported = (file: string | Buffer, name = "keys.json", choices: ImportChoices = {}) =>
  entriesOf(parseImport(Buffer.from(file), name), choices)?.map(({ key, value }) => [key, value]);

test("an export is imported unchanged, also after an editor has changed its encoding", () => {
  const pairs = [
    ["é\n", "\ufeffa\r\n"],
    ["\udcff", "\0\udc80"],
    ["empty", ""],
  ];
  const text = formatExport(
    pairs.map(([key, value]) => ({ key: key!, value: value! })),
    5,
  );
  const utf16 = Buffer.from(`\ufeff${text}`, "utf16le");
  for (const file of [
    text,
    `\ufeff${text.replaceAll("\n", "\r\n")}`,
    utf16,
    Buffer.from(utf16).swap16(),
  ]) {
    assert.deepEqual(imported(file), pairs);
  }
});

test("the files of etcdctl and Consul are recognized as base64", () => {
  assert.deepEqual(imported('{"kvs":[{"key":"YQ==","value":"Yg=="},{"key":"Yw=="}]}'), [
    ["a", "b"],
    ["c", ""],
  ]);
  const consul = '[{"key":"a","flags":0,"value":"Yg=="}]';
  assert.deepEqual(imported(consul), [["consul/a", "b"]]);
  assert.deepEqual(imported(consul, "kv.json", { isPlain: true }), [["a", "b"]]);
  assert.deepEqual(imported(consul.replace("0", '"0"')), [["consul/a", "b"]]);
  assert.throws(() => imported(consul.replace("0", "-1")), /Entry 1 needs an unsigned/);
});

test("a file that cannot be imported exactly is rejected with the cause", () => {
  const cases: [string | Buffer, RegExp][] = [
    ["", /not valid JSON/],
    [Buffer.from('[{"key":"é","value":""}]', "latin1"), /line 1 is not UTF-8/],
    [Buffer.from("{}", "utf16le"), /UTF-16 without a byte order mark: save the file as UTF-8/],
    ["null", /must have the form/],
    ['{"a":{"b":"c"}}', /value of "a" must be a string/],
    ['{"a":null}', /value of "a" must be a string/],
    ['{"a":1,"a":2}', /Entry 2 repeats/],
    ['{"entries":[],"cursor":"x"}', /only one page/],
    ['[{"key":"a","size":3}]', /Entry 1 needs a string in "value"/],
    ['[{"key":"a","value":1}]', /Entry 1 needs a string in "value"/],
    ['[{"key":"","value":""}]', /empty key/],
    ['[{"key":"a","value":"\\udcff"}]', /unpaired surrogate/],
    ['[{"key":"a","valueBase64":"!"}]', /invalid base64/],
    ['[{"key":"a","value":"","valueBase64":""}]', /has both/],
    ['[{"key":"a","value":""},{"keyBase64":"YQ==","value":""}]', /Entry 2 repeats/],
  ];
  for (const [file, message] of cases) assert.throws(() => imported(file), message);
});

test("flat JSON and YAML keep their scalars as they are written", () => {
  const pairs = [
    ["id", "18446744073709551615"],
    ["version", "1.10"],
    ["on", "true"],
    ["a/b", '"x": y\n'],
    ["empty", ""],
  ];
  const json =
    '{"id": 18446744073709551615, "version":1.10,"on":true, "a/b":"\\"x\\": y\\n","empty":""}';
  const yaml =
    '\ufeffid: 18446744073709551615\r\nversion: 1.10\r\non: true\r\na/b: |\r\n  "x": y\r\nempty:\r\n';
  assert.deepEqual(imported(json), pairs);
  assert.deepEqual(imported(yaml, "keys.YML"), pairs);
  assert.throws(() => imported("a:\n  b: c", "k.yaml"), /value of "a" must be a string/);
  assert.throws(() => imported("a: 1\n---\nb: 2", "k.yaml"), /Lines 1 and 2 each start/);
});

test("CSV is read as spreadsheets save it", () => {
  const pairs = [
    ["é", '1,5;"x"\ny'],
    ["b", ""],
  ];
  const cell = '"1,5;""x""\ny"';
  for (const file of [
    `\ufeffKey,Value\r\né,${cell}\r\nb,\r\n,\r\n`,
    `é;${cell};\rb;;`,
    `sep=;\nnote;value;key\nn;${cell};é\n\n;"";b\n`,
    Buffer.from(`\ufeffé\t${cell}\r\nb\t\r\n`, "utf16le"),
  ]) {
    const headingRow = /key/i.test(String(file)) ? undefined : 0;
    assert.deepEqual(imported(file, "keys.csv", { headingRow, valueless: "import" }), pairs);
  }
  assert.deepEqual(imported("a;1,5\nb;2", "keys.txt", { headingRow: 0 }), [
    ["a", "1,5"],
    ["b", "2"],
  ]);
  const cases: [string | Buffer, RegExp][] = [
    ["a\nb", /needs two columns/],
    ["a,1\nb,1,5", /Row 2 must have 2 columns, but has 3/],
    ['a,1\nb,"1', /Row 2 has an unclosed/],
    [Buffer.from("é,1", "latin1"), /choose CSV UTF-8/],
    ["PK\x03\x04", /workbook/],
  ];
  for (const [file, message] of cases)
    assert.throws(() => imported(file, "keys.csv", { headingRow: 0 }), message);
});

test("mixed line endings separate rows, and stay in a quoted cell", () => {
  assert.deepEqual(imported('key,value\r\na,5" disk\nb,"1\r\n2"\rc,3\r\n', "k.csv"), [
    ["a", '5" disk'],
    ["b", "1\r\n2"],
    ["c", "3"],
  ]);
});

test("a title or a heading never becomes a key without a choice", () => {
  for (const file of ["Shop;\nKey;Value\na;1", 'Shop, east\n\n;"KEY"; Value\n;a;1\n;Key;Value'])
    assert.deepEqual(imported(file, "k.csv"), [["a", "1"]]);
  const ambiguous: [string, ImportChoices][] = [
    ["Shop\nName,Setting\na,1", { headingRow: 2 }],
    ["Exported,today\nKey,Value\na,1", { headingRow: 2 }],
    ["Wert;Notiz;Name\n1;x;a", { headingRow: 1, keyColumn: 2, valueColumn: 0 }],
    ["Key,Value\nDatabase, \na,1", { valueless: "skip" }],
    ["Key,Value\nDatabase,\na,1\nEnd of report", { valueless: "skip" }],
  ];
  for (const [file, choices] of ambiguous) {
    assert.equal(imported(file, "k.csv"), undefined, file);
    assert.deepEqual(imported(file, "k.csv", choices), [["a", "1"]]);
  }
});

test("YAML errors name the line, and no text is dropped silently", () => {
  for (const [line, message] of [
    ["a: 2", /Line 3 repeats/],
    ["b: [1]", /Line 3: .*flat keys/],
    ["b: c: d", /Line 3 is not valid YAML/],
    ["'b\n c': d", /Line 3 .*single line/],
    ["b: #fff", /Line 3: .*Quote it/],
    ["b: !x", /Quote it/],
    ["b: &x", /Quote it/],
    ["b: !!binary YQ==", /Quote it/],
  ] as const)
    assert.throws(() => imported(`a: 1\n\n${line}\n`, "k.yaml"), message);
  assert.deepEqual(imported("a: # unset\rb: !!str 1\r", "k.yaml"), [
    ["a", ""],
    ["b", "1"],
  ]);
});

test("an empty YAML value may precede a line that is commented out", () => {
  assert.deepEqual(imported("a:\r\n#old: 1\r\nb: \r\n  #old\r\n", "k.yaml"), [
    ["a", ""],
    ["b", ""],
  ]);
  assert.throws(() => imported("\r\n\r\n\r\na:\r\nb:  #fff\r\n#old\r\nc: 1", "k.yaml"), /Line 5/);
});

test("repeated headings need a choice", () => {
  assert.equal(imported("key,value,value\na,1,2", "k.csv"), undefined);
});

test("too many keys are rejected, in YAML before parsing", () => {
  assert.throws(() => imported("a: [\n".repeat(50_002), "k.yaml"), /limited to 50000 keys/);
  assert.throws(() => imported(`[${"{},".repeat(50_000)}{}]`), /limited to 50000 keys/);
});

test("tags that keep the text, and flags that are not Consul's, are accepted", () => {
  const yaml = "a: ! '1'\nb: !!null";
  assert.equal(imported(yaml, "k.yaml")?.join(" "), "a,1 b,");
  for (const flags of ["beta", "", null, [1]])
    assert.deepEqual(imported(JSON.stringify([{ key: "a", value: "true", flags }])), [
      ["a", "true"],
    ]);
});

test("a syntax error does not quote the value", () => {
  for (const [name, text, message] of [
    ["k.yaml", "password: |hunter", /extra characters\.$/],
    ["k.yaml", 'password: "a\\Uhunter22"', /Invalid escape sequence\.$/],
    ["k.yaml", "password: @hunter", /reserved character\.$/],
    ["k.json", "// hunter\n{}", /JSON: Unexpected token '\/'\.$/],
    ["k.json", '{"password": hunter}', /JSON: Unexpected token\.$/],
  ] as const)
    assert.throws(() => imported(text, name), message);
});

test("a format that only resembles YAML is rejected", () => {
  const keys = (text: string, name: string, format?: string) =>
    parseImport(Buffer.from(text), name, { flattens: true, format }).items!.map(
      (one) => one!["key"],
    );
  for (const text of [
    '{\n\n// note\n\n"a": {b: 1}}',
    "{a: 1 /* note */}",
    "{a: 1// note\n}",
    "{a:1}",
  ])
    for (const name of ["a.json5", "a.JSONC", "a.json", "a.conf", "-"])
      assert.throws(() => keys(text, name), /JSON/, `${name}: ${text}`);
  for (const name of ["a.toml", "a.ini", "a.tfvars", "a.js"])
    assert.throws(() => imported('title = "a: b"', name), /Convert it/);
  assert.deepEqual(keys('{"a": {"b": "// c"}}', "a.json5"), ["a/b"]);
  assert.deepEqual(keys("{a: {b: http://c/*}}", "-"), ["a/b"]);
  assert.deepEqual(keys("{a:b: //c}", "a.json5", "yaml"), ["a:b"]);
});

test("a separator is not guessed if another one also fits", () => {
  const rows = (text: string, separator?: ";") =>
    parseImport(Buffer.from(text), "k.csv", { separator }).rows!.at(-1);
  for (const title of ["Name, intern;Wert", "Prices, net"]) {
    const text = `${title}\ns3/a;1,5`;
    assert.throws(() => rows(text), /by commas or by semicolons/);
    assert.deepEqual(rows(text, ";"), ["s3/a", "1,5"]);
  }
  for (const start of ["key;value", "sep=;\nName, intern;Wert", 'a;1\nb;"2,5"'])
    assert.deepEqual(rows(`${start}\ns3/a;1,5`), ["s3/a", "1,5"]);
});

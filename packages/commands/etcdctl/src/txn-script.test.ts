import assert from "node:assert/strict";
import { test } from "node:test";
import { CommandError } from "@kvorum/command-kit";
import { ScriptedTerminal } from "@kvorum/command-kit/testing";
import { etcdserverpb as pb } from "@kvorum/proto";
import { parseComparison, readTransaction } from "./txn-script.ts";

const bytes = (text: string) => new TextEncoder().encode(text);

async function read(input: string, isSavedFile = false) {
  const terminal = new ScriptedTerminal({ input });
  const prompts: string[] = [];
  const request = await readTransaction(terminal, {
    prompt: (title) => prompts.push(title),
    usage: (command) => `usage of ${command}\n`,
    isSavedFile,
  });
  return { request, prompts, terminal };
}

async function rejection(input: string): Promise<{ message: string; exitCode: number }> {
  try {
    await read(input);
  } catch (error) {
    assert.ok(error instanceof CommandError);
    return { message: error.message, exitCode: error.exitCode };
  }
  assert.fail("accepted");
}

test("readTransaction() reads three sections and prompts for each", async () => {
  const { request, prompts } = await read(
    'mod("key1") = "0"\nval("k") != `v`\n\nput key1 "a b"\nget key1 --prefix\n\ndel k --from-key\n\n',
  );
  assert.deepEqual(prompts, [
    "compares:",
    "success requests (get, put, del):",
    "failure requests (get, put, del):",
  ]);
  const decoded = pb.decodeTxnRequest(pb.encodeTxnRequest(request));
  assert.equal(decoded.compare.length, 2);
  assert.equal(decoded.compare[0]!.modRevision, 0n);
  assert.deepEqual(decoded.compare[1]!.value, bytes("v"));
  assert.equal(decoded.compare[1]!.result, pb.CompareResult.NOT_EQUAL);
  assert.deepEqual(decoded.success[0]!.requestPut?.value, bytes("a b"));
  assert.deepEqual(decoded.success[1]!.requestRange?.rangeEnd, bytes("key2"));
  assert.deepEqual(decoded.failure[0]!.requestDeleteRange?.rangeEnd, Uint8Array.of(0));
});

test("readTransaction() treats a whitespace-only line as the end of a section", async () => {
  const { request } = await read("   \n\t\n \n");
  assert.deepEqual(request, { compare: [], success: [], failure: [] });
});

test("readTransaction() rejects bad input with etcd's error messages and exit codes", async () => {
  const cases: [string, string, number][] = [
    ['mod"t1" > "0"\n\n\n\n', 'malformed comparison: mod"t1" > "0"', 3],
    ['mod("t1") > 0\n', 'malformed comparison: mod("t1") > 0; got mod("t1") > ""', 3],
    ["value(k) = v\n", 'malformed comparison: value(k) = v; got value("")  ""', 3],
    ['mod("k")>"0"\n', 'malformed comparison: mod("k")>"0"; got mod("k")  ""', 3],
    ['bogus("k") = "1"\n', 'malformed comparison: bogus("k") = "1" (unknown target bogus)', 3],
    ['mod("t1") > "x"\n', 'invalid txn compare request: mod("t1") > "x"', 3],
    ["\nget\n", "invalid txn compare request: get", 3],
    ["\nfoo t1\n", "invalid txn request: foo t1", 3],
    ["\nget k --hex\n", "invalid txn request: get k --hex", 3],
    ["\nget k --order x\n", "bad sort order x", 4],
    ["\nput\n", "invalid txn compare request: put", 3],
    ["\n\n", "EOF", 3],
    ["", "EOF", 3],
    ['mod("k") = "0"\n', "EOF", 3],
    ["\nput a 90\nput b 1", "EOF", 3],
    ["\nput a 90\n\n", "EOF", 3],
    ["\nput a 90\n\nput b 1\n", "EOF", 3],
  ];
  for (const [input, message, exitCode] of cases) {
    assert.deepEqual(await rejection(input), { message, exitCode }, JSON.stringify(input));
  }
});

test("readTransaction() shows the usage for a bad flag", async () => {
  const terminal = new ScriptedTerminal({ input: "\nget k --bogus\n\n\n" });
  await assert.rejects(
    readTransaction(terminal, {
      prompt: () => {},
      usage: (command) => `usage of ${command}\n`,
      isSavedFile: false,
    }),
  );
  assert.equal(terminal.stderr, "usage of get\n");
});

test("parseComparison() supports every target and operator with 64-bit precision", () => {
  const targets: [string, keyof pb.Compare, number][] = [
    ["ver", "version", pb.CompareTarget.VERSION],
    ["version", "version", pb.CompareTarget.VERSION],
    ["c", "createRevision", pb.CompareTarget.CREATE],
    ["create", "createRevision", pb.CompareTarget.CREATE],
    ["m", "modRevision", pb.CompareTarget.MOD],
    ["mod", "modRevision", pb.CompareTarget.MOD],
  ];
  for (const [name, field, target] of targets) {
    const compare = parseComparison(`${name}("k") > "9223372036854775807"`);
    assert.equal(compare.target, target);
    assert.equal(compare[field], 9223372036854775807n, name);
  }
  assert.equal(parseComparison('lease("k") = "694d5765fc71500b"').lease, 0x694d5765fc71500bn);
  assert.deepEqual(parseComparison('val("\\xff") < "\\x00" # rest').key, Uint8Array.of(0xff));
  const operators: [string, number][] = [
    ["=", pb.CompareResult.EQUAL],
    ["!=", pb.CompareResult.NOT_EQUAL],
    ["<", pb.CompareResult.LESS],
    [">", pb.CompareResult.GREATER],
  ];
  for (const [operator, result] of operators) {
    assert.equal(parseComparison(`val("k") ${operator} "v"`).result, result);
  }
  assert.throws(() => parseComparison('mod("k") == "1"'), { exitCode: 3 });
});

test("readTransaction() accepts a file whose trailing blank lines were removed", async () => {
  const read = (input: string) =>
    readTransaction(new ScriptedTerminal({ input }), {
      prompt: () => {},
      usage: () => "",
      isSavedFile: true,
    });
  const whole = await read('mod("k") = "0"\n\nput k v\n\nget k\n\n');
  assert.deepEqual(await read('mod("k") = "0"\n\nput k v\n\nget k'), whole);
  assert.deepEqual(await read('mod("k") = "0"\n\nput k v'), { ...whole, failure: [] });
  await assert.rejects(read('mod("k") = "0"\n'), { message: "EOF", exitCode: 3 });
});

test("quoted strings may span lines, with LF or CRLF line endings", async () => {
  const script = [
    'value("a',
    'b") = "c ',
    "",
    ' d" # it\'s "ignored',
    "value(`k`) = `x",
    "y`",
    "",
    'put "k',
    '2" "first  ',
    "",
    'second \\" \\\\',
    '" --prev-kv',
    "put it's 'x\\",
    "y'",
    "",
    "",
    "",
  ];
  for (const lineEnding of ["\n", "\r\n"]) {
    const { request } = await read(script.join(lineEnding));
    const { compare, success } = pb.decodeTxnRequest(pb.encodeTxnRequest(request));
    const pairs = [...compare, ...success.map(({ requestPut }) => requestPut!)];
    assert.deepEqual(
      pairs.map(({ key, value }) => [key, value]),
      [
        [bytes("a\nb"), bytes("c \n\n d")],
        [bytes("k"), bytes("x\ny")],
        [bytes("k\n2"), bytes('first  \n\nsecond " \\\n')],
        [bytes("it's"), bytes("x\\\ny")],
      ],
    );
    assert.equal(success[0]!.requestPut!.prevKv, true);
  }
});

test("a missing closing quote is an error, even if a later statement has quotes", async () => {
  for (const input of ['\nput a "x\n\n\n', '\nput a "x\nput b "y"\n\n\n']) {
    assert.deepEqual(await rejection(input), {
      message: 'unterminated quoted string: put a "x',
      exitCode: 3,
    });
  }
  assert.equal((await rejection('\nput a "x\\\ny"\n\n\n')).message, "invalid syntax");
});

test("a Unicode space is part of a word, except at the end of a line", async () => {
  const { request } = await read("\nput a x\u3000'y\nput b x\ufeff\u3000\n\n\n");
  const values = request.success!.map(({ requestPut }) => requestPut!.value);
  assert.deepEqual(values, [bytes("x\u3000'y"), bytes("x\ufeff")]);
});

test("a put without a value does not take it from the rest of a file", async () => {
  await assert.rejects(read("\nput a\nput b 1\n\n\n", true), /put command needs 1 argument/);
});

test("readTransaction() rejects input that it would not use", async () => {
  for (const [input, message, exitCode] of [
    ["\nput k two words\n\n\n", /^put "k": too many arguments.* in quotes$/, 128],
    ["\n\nget a b c\n\n", /^get "a": unexpected argument "c"/, 128],
    ["\ndel a b c\n", /^del "a": unexpected argument "c"/, 128],
    ['mod("a") > "0" && mod("b") > "0"\n\n\n\n', /one comparison per line/, 3],
    ['mod("a") > "0"\n\n\nput a 1\n\n\nput b 2\n\n', /^input after the failure requests/, 3],
  ] as const) {
    const error = await rejection(input);
    assert.match(error.message, message);
    assert.equal(error.exitCode, exitCode);
  }
  assert.equal((await read("\nput k v\n\n\n\n \n")).request.success?.length, 1);
});

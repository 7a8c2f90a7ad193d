import assert from "node:assert/strict";
import { test } from "node:test";
import { FlagError, FlagSet, type FlagSpec } from "./flags.ts";

const specs: readonly FlagSpec[] = [
  { name: "write-out", shorthand: "w", type: "string", defaultValue: "simple", usage: "" },
  { name: "interactive", shorthand: "i", type: "bool", defaultValue: false, usage: "" },
  { name: "prefix", type: "bool", defaultValue: false, usage: "" },
  { name: "limit", type: "int", defaultValue: 0n, usage: "" },
  { name: "command-timeout", type: "duration", defaultValue: 5_000_000_000n, usage: "" },
  { name: "endpoints", type: "list", defaultValue: ["127.0.0.1:2379"], usage: "" },
];

function parsed(...words: string[]): { flags: FlagSet; args: string[] } {
  const flags = new FlagSet(specs);
  return { flags, args: flags.parse(words) };
}

function rejection(...words: string[]): string {
  try {
    parsed(...words);
  } catch (error) {
    assert.ok(error instanceof FlagError);
    return error.message;
  }
  assert.fail(`accepted ${words.join(" ")}`);
}

test("FlagSet.parse() accepts flags interspersed with positional arguments", () => {
  const { flags, args } = parsed("a", "--limit", "2", "b", "-w", "json", "--prefix", "c");
  assert.deepEqual(args, ["a", "b", "c"]);
  assert.equal(flags.int("limit"), 2n);
  assert.equal(flags.string("write-out"), "json");
  assert.equal(flags.bool("prefix"), true);
  assert.equal(flags.dashAt, null);
});

test("FlagSet.parse() stops at -- and records its position", () => {
  const { flags, args } = parsed("a", "--", "-dash", "--", "--limit");
  assert.deepEqual(args, ["a", "-dash", "--", "--limit"]);
  assert.equal(flags.dashAt, 1);
});

test("FlagSet.parse() accepts combined shorthands and attached values", () => {
  assert.equal(parsed("-wjson").flags.string("write-out"), "json");
  assert.equal(parsed("-w=json").flags.string("write-out"), "json");
  assert.equal(parsed("-iwjson").flags.string("write-out"), "json");
  assert.equal(parsed("-i=false").flags.bool("interactive"), false);
  assert.deepEqual(parsed("-").args, ["-"]);
});

test("FlagSet.parse() never consumes the next argument as a boolean value", () => {
  const { flags, args } = parsed("--prefix", "false");
  assert.equal(flags.bool("prefix"), true);
  assert.deepEqual(args, ["false"]);
  assert.equal(parsed("--prefix=false").flags.bool("prefix"), false);
});

test("FlagSet.parse() accumulates list values, and the first use replaces the default", () => {
  assert.deepEqual(parsed().flags.list("endpoints"), ["127.0.0.1:2379"]);
  assert.deepEqual(parsed("--endpoints", "a,b", "--endpoints=c").flags.list("endpoints"), [
    "a",
    "b",
    "c",
  ]);
  assert.deepEqual(parsed("--endpoints=").flags.list("endpoints"), []);
  assert.deepEqual(parsed('--endpoints="a,1","b""c"').flags.list("endpoints"), ["a,1", 'b"c']);
  assert.match(rejection('--endpoints=a"b'), /bare " in non-quoted field$/);
});

test("FlagSet.parse() rejects invalid flags with cobra's error messages", () => {
  assert.equal(rejection("--x"), "unknown flag: --x");
  assert.equal(rejection("--x=1"), "unknown flag: --x");
  assert.equal(rejection("-v2"), "unknown shorthand flag: 'v' in -v2");
  assert.equal(rejection("--write-out"), "flag needs an argument: --write-out");
  assert.equal(rejection("-w"), "flag needs an argument: 'w' in -w");
  assert.equal(rejection("--=x"), "bad flag syntax: --=x");
  assert.equal(
    rejection("--command-timeout", "5"),
    'invalid argument "5" for "--command-timeout" flag: time: missing unit in duration "5"',
  );
  assert.equal(
    rejection("--limit=x"),
    'invalid argument "x" for "--limit" flag: strconv.ParseInt: parsing "x": invalid syntax',
  );
  assert.equal(
    rejection("--prefix=x"),
    'invalid argument "x" for "--prefix" flag: strconv.ParseBool: parsing "x": invalid syntax',
  );
});

test("FlagSet.counter() clamps values to the safe integer range", () => {
  assert.equal(parsed("--limit=9223372036854775807").flags.counter("limit"), 2 ** 53 - 1);
  assert.equal(parsed("--limit=-9223372036854775808").flags.counter("limit"), -(2 ** 53 - 1));
  assert.equal(parsed("--limit=12").flags.counter("limit"), 12);
});

test("FlagSet.text() prints values as Go does", () => {
  const { flags } = parsed("--endpoints=a,b");
  const text = (name: string) => flags.text(specs.find((spec) => spec.name === name)!);
  assert.equal(text("endpoints"), "[a b]");
  assert.equal(text("command-timeout"), "5s");
  assert.equal(text("prefix"), "false");
});

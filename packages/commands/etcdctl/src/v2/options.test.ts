import assert from "node:assert/strict";
import { test } from "node:test";
import { hasV2Command } from "./command-names.ts";
import { OptionError, type OptionSpec, Options } from "./options.ts";

const specs: readonly OptionSpec[] = [
  { name: "ttl", kind: "number", initial: "0", help: "" },
  { name: "recursive", aliases: ["r"], kind: "flag", help: "" },
  { name: "roles", kind: "texts", help: "" },
  { name: "timeout", kind: "duration", initial: "2s", help: "" },
];

function parse(words: readonly string[], mode: "leading" | "anywhere" = "anywhere") {
  const options = new Options(specs);
  return { options, rest: options.parse(words, mode) };
}

test("options may precede or follow positional arguments, with one or two dashes", () => {
  const { options, rest } = parse([
    "-ttl",
    "5",
    "/a",
    "--recursive",
    "v",
    "--roles=x",
    "-roles",
    "y",
  ]);
  assert.deepEqual(rest, ["/a", "v"]);
  assert.deepEqual([options.number("ttl"), options.flag("recursive")], [5, true]);
  assert.deepEqual(options.texts("roles"), ["x", "y"]);
  assert.equal(options.milliseconds("timeout"), 2000);
});

test("an unknown option after a positional argument is treated as positional", () => {
  assert.deepEqual(parse(["/neg", "-5", "--bogus"]).rest, ["/neg", "-5", "--bogus"]);
  assert.deepEqual(parse(["--", "/neg", "--ttl"]).rest, ["/neg", "--ttl"]);
  assert.deepEqual(parse(["-r", "/k", "sh", "-r"], "leading").rest, ["/k", "sh", "-r"]);
});

test("invalid options are reported with etcd 2's error messages", () => {
  const cases: readonly (readonly [readonly string[], string])[] = [
    [["--bogus", "/a"], "flag provided but not defined: -bogus"],
    [["--ttl", "x"], 'invalid value "x" for flag -ttl: parse error'],
    [["--ttl"], "flag needs an argument: -ttl"],
    [["-r=maybe"], 'invalid boolean value "maybe" for -r: parse error'],
    [["--timeout=1"], 'invalid value "1" for flag -timeout: parse error'],
  ];
  for (const [words, message] of cases) {
    assert.throws(() => parse(words), new OptionError(message));
  }
});

test("hasV2Command() finds the commands that only the v2 API has", () => {
  assert.equal(hasV2Command(["--endpoints", "http://a:1", "ls", "/"]), true);
  assert.equal(hasV2Command(["-o=json", "mkdir"]), true);
  assert.equal(hasV2Command(["--endpoints", "ls", "get", "ls"]), false);
  assert.equal(hasV2Command(["get", "set"]), false);
  assert.equal(hasV2Command([]), false);
});

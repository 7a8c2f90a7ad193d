import assert from "node:assert/strict";
import { test } from "node:test";
import { arity, surplusProblem } from "./positionals.ts";

test("arity() counts the required and optional arguments of a declaration", () => {
  for (const [declaration, min, max] of [
    [undefined, 0, 0],
    ["[options]", 0, 0],
    ["[options] <key> [range_end]", 1, 2],
    ["[options] <key> <value> (<value> can also be given from stdin)", 2, 2],
    ["<file | directory | ->", 1, 1],
    ["[prefix [file]]", 0, 2],
    ["<name | ID | peer URL>...", 1, Infinity],
    ["[<name>=<address>]...", 0, Infinity],
    ["<service> <host:port> [-- command...]", 2, Infinity],
  ] as const) {
    assert.deepEqual(arity(declaration), { min, max }, declaration);
  }
});

test("surplusProblem() names the likely cause", () => {
  assert.equal(surplusProblem("<key> [end]", ["a", "b"]), null);
  assert.equal(surplusProblem(undefined, [""]), 'unexpected argument ""');
  assert.match(surplusProblem("<key>", ["a", "b"])!, /^unexpected argument "b"; .* in quotes$/);
  assert.match(surplusProblem("", ["b:1"], ["--to=a:1,", "b:1"])!, /space after the comma$/);
  assert.match(surplusProblem("", ["http://b:1"])!, /pass addresses in a flag/);
  assert.match(surplusProblem("", ["false"], ["--all", "false"])!, /did you mean --all=false\?$/);
});

test("surplusProblem() does not print a part of a value or a password", () => {
  for (const declaration of ["<key> <value>", "<role> <user:password>"]) {
    const problem = surplusProblem(declaration, ["a", "top", "secret"])!;
    assert.match(problem, /^too many arguments: .* in quotes$/);
    assert.doesNotMatch(problem, /top|secret/);
  }
});

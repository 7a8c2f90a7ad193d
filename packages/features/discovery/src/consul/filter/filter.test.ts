import assert from "node:assert/strict";
import { test } from "node:test";
import { compileFilter } from "./filter.ts";
import { healthShape } from "./selectors.ts";

const entry = {
  Node: { Node: "n1", Meta: {} },
  Service: { ID: `${"a".repeat(2000)}!`, Tags: ["v2"], Port: 80, Meta: { "a-b": "x" } },
  Checks: [{ Status: "passing" }, { Status: "warning" }],
};

test("expressions follow Consul's precedence and its rules for lists and missing keys", () => {
  for (const [text, expected] of [
    ['"v2" in Service.Tags and not Service.Port == 81 or Node.Node == none', true],
    ["Node.Node == n1 or Service.Port == 81 and Service.Port == 82", true],
    ["(Node.Node == n1 or Service.Port == 81) and Service.Port == 82", false],
    ["Checks.Status != passing and Checks.Status == passing", true],
    ['Service.Meta["a-b"] == `x` and Node.Meta is empty', true],
    ["Service.Meta.constructor == x or constructor in Service.Meta", false],
    ['Service.Kind == "" and Service.Connect.Native == false', true],
    // A backtracking engine would not finish.
    ['Service.ID matches "^(a+)+$"', false],
  ] as const)
    assert.equal(compileFilter(text, healthShape)(entry), expected, text);
});

test("an invalid or expensive filter is rejected with the cause", () => {
  for (const [text, expected] of [
    ["Service.Prot == 80", /Selector "Service.Prot" is not valid/],
    ["Service.constructor == 1", /is not valid/],
    ["Service.Port == http", /not a valid integer/],
    ["Service.Tags == v2", /not valid for the selector "Service.Tags"/],
    ["Node.Node = n1", /expected an operator at position 11/],
    ["(Node.Node == n1", /expected "\)"/],
    ['Node.Node matches "("', /missing closing/],
    ['Node.Node matches "a{600}b{600}"', /too complex/],
    [`${"(".repeat(100)}Node.Node == n1`, /nested too deeply/],
    ["x".repeat(5000), /longer than 4096/],
  ] as const)
    assert.throws(() => compileFilter(text, healthShape), expected);
});

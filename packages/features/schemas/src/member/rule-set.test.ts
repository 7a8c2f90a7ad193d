import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { textToBytes } from "@kvorum/base";
import { FakeTime } from "@kvorum/base/testing";
import { keepingLock } from "@kvorum/key-formats/consul";
import { WORKER_DEADLINE_MS } from "../limits.ts";
import { currentRules, parseRule, type Rule, recordOf } from "../rule.ts";
import { RuleSet, TOO_SLOW } from "./rule-set.ts";
import { ValidatorPool } from "./validator-pool.ts";

/** Takes 2^depth steps for nested arrays. */
const EXPONENTIAL = { type: "array", anyOf: [{ items: { $ref: "#" } }, { items: { $ref: "#" } }] };
const NESTED = `${"[".repeat(60)}1${"]".repeat(60)}`;

function rulesOf(...rules: Partial<Rule>[]): RuleSet {
  let nowMs = 0;
  const ruleSet = new RuleSet({ monotonicMs: () => nowMs++ / 100, wallMs: () => 0 });
  const base: Rule = { prefix: "", values: "json", version: 1, schema: { type: "number" } };
  const records = [...rules.map((one) => recordOf({ ...base, ...one })), "foreign"];
  ruleSet.replace(currentRules(records.map(parseRule)));
  Array.from(ruleSet.prepare());
  return ruleSet;
}

const checks = (ruleSet: RuleSet, key: string, value: string, hasLease = false) =>
  ruleSet.checksOf([{ key: textToBytes(key), value: textToBytes(value), hasLease }]);
const inline = (...args: Parameters<typeof checks>) => args[0].validateInline(checks(...args));

test("every prefix that covers a key applies, each with its newest schema", () => {
  const newest = { prefix: "a/b/", version: 10, schema: { maximum: 5 } };
  const rules = rulesOf({ prefix: "a/" }, newest, { prefix: "a/b/", version: 9, schema: false });
  assert.equal(inline(rules, "a/b/k", "5"), null);
  assert.match(String(inline(rules, "a/b/k", "6")), /schema of "a\/b\/"/);
  assert.match(String(inline(rules, "a/b/k", '"x"')), /schema of "a\/"/);
  assert.equal(inline(rules, "ab", "text"), null);
});

test("locks and Kvorum's own keys are exempt, and Consul's header is skipped", () => {
  const rules = rulesOf({});
  const flagged = (value: string) => keepingLock("consul/k", undefined, { value, flags: "7" });
  const locked = flagged("").replace('"session":""', '"session":"s"');
  for (const [key, value, hasLease, isValid] of [
    ["k", "", true, true],
    ["k", "", false, false],
    ["k", "text", true, false],
    ["kvorum/services/x", "text", false, true],
    ["consul/k", flagged("1"), false, true],
    ["consul/k", flagged("text"), false, false],
    ["consul/k", flagged(""), false, false],
    ["consul/k", locked, false, true],
    ["k", flagged("1"), false, false],
  ] as const) {
    assert.equal(inline(rules, key, value, hasLease) === null, isValid, `${key} ${value}`);
  }
});

test("work that could block the member is left to the worker", () => {
  const string = JSON.stringify("a".repeat(5000));
  for (const [rule, value] of [
    [{}, "1".padEnd(9000)],
    [{ values: "yaml" }, "1".padEnd(3000)],
    [{ schema: { title: "t".repeat(40_000) } }, "1"],
    [{ schema: { title: "t".repeat(30_000) } }, string],
    [{ schema: EXPONENTIAL }, NESTED],
    [{ schema: { pattern: "(a?){100}b" } }, string],
    [{ schema: { format: "uri" } }, string],
  ] as const) {
    assert.equal(inline(rulesOf(rule), "k", value), TOO_SLOW);
  }
});

function startPool(t: TestContext) {
  const time = new FakeTime();
  const pool = new ValidatorPool(time);
  t.after(() => pool.close());
  // The workers do not keep the process alive.
  const keepAlive = setInterval(() => {}, 1000);
  t.after(() => clearInterval(keepAlive));
  const rules = rulesOf({ schema: EXPONENTIAL });
  const finished: string[] = [];
  const validate = (name: string, value: string, isOpen = true) =>
    pool
      .validate(checks(rules, "k", value)[0]!, { name, isOpen: () => isOpen })
      .finally(() => finished.push(name));
  return { time, validate, finished };
}

test("a slow value delays no other value, and stops at the deadline", async (t) => {
  const { time, validate, finished } = startPool(t);
  const slow = validate("caller", NESTED);
  assert.equal(await validate("caller", "[]"), null);
  await time.advanceSettled(WORKER_DEADLINE_MS - 1);
  assert.equal(finished.length, 1);
  time.advance(1);
  assert.match((await slow)!, /took more than 10 s/);
});

test("a worker validates the deepest valid value against a recursive schema", async (t) => {
  const deep = `${"[".repeat(1000)}${"]".repeat(1000)}`;
  assert.equal(inline(rulesOf({ schema: EXPONENTIAL }), "k", deep), TOO_SLOW);
  assert.equal(await startPool(t).validate("caller", deep), null);
});

test("a caller cannot occupy all workers, and its values share their deadline's time", async (t) => {
  const { time, validate, finished } = startPool(t);
  const results = [NESTED, NESTED, "[]"].map((value) => validate("busy", value));
  assert.match((await validate("other", "1"))!, /must be array/);
  await assert.rejects(validate("left", NESTED, false), /canceled/);
  await time.advanceSettled(2 * WORKER_DEADLINE_MS - 1);
  assert.deepEqual(finished, ["other", "left"]);
  time.advance(1);
  const [first, second, third] = await Promise.all(results);
  assert.match(`${first} ${second}`, /took more than 10 s.*took more than 10 s/);
  assert.equal(third, null);
});

import assert from "node:assert/strict";
import { test } from "node:test";
import { Form, FormError } from "./form.ts";
import { MAX_FORM_PAIRS } from "./limits.ts";

test("Form returns the first value of a parameter, unescaped to bytes", () => {
  const form = new Form(["value=a%2Bb+c%ff&&value=2&empty&%6bey=1", "value=3&other=x%3D"]);
  assert.equal(form.get("value"), "a+b c\xff");
  assert.deepEqual([form.get("empty"), form.get("key"), form.get("other")], ["", "1", "x="]);
  assert.equal(form.get("none"), undefined);
});

test("Form rejects malformed escapes, semicolons and too many parameters", () => {
  for (const [text, shown] of [
    ["a=%", '"%"'],
    ["a=1%2", '"%2"'],
    ["a=%g1x", '"%g1"'],
    ["a=%1gx", '"%1g"'],
  ] as const) {
    assert.throws(() => new Form([text]), new FormError(`invalid URL escape ${shown}`));
  }
  assert.throws(() => new Form(["a;b"]), FormError);
  assert.ok(new Form(["&".repeat(MAX_FORM_PAIRS - 1)]));
  assert.throws(() => new Form(["&".repeat(MAX_FORM_PAIRS)]), new FormError("too many parameters"));
});

test("Form parses a long value incrementally with the same result", () => {
  const texts = [`a=1&value=${"%41+b".repeat(100_000)}&b=%32`, "c=3"];
  const steps = Form.reading(texts);
  let count = 0;
  let step = steps.next();
  for (; step.done !== true; step = steps.next()) count++;
  assert.ok(count >= 10);
  const whole = new Form(texts);
  for (const name of ["a", "value", "b", "c"]) {
    assert.equal(step.value.get(name), whole.get(name));
    assert.ok(whole.get(name));
  }
});

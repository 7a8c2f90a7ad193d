import assert from "node:assert/strict";
import { test } from "node:test";
import { bodyFields } from "./body-fields.ts";

const fieldsOf = (body: string) => Object.fromEntries(bodyFields(Buffer.from(body)));

test("bodyFields() reads JSON, URL-encoded and multipart bodies", async () => {
  const form = new FormData();
  form.set("a", "1");
  form.set("b", "x y");
  const multipart = await new Response(form).text();
  for (const body of ['{"a":1,"b":"x y"}', '{"a":[1],"b":"x y"}', "a=1&b=x+y\n", multipart])
    assert.deepEqual(fieldsOf(body), { a: "1", b: "x y" }, body);
});

test("bodyFields() omits default values, and JSON that is not an object", () => {
  const defaults = '{"a":null,"b":false,"c":"","d":[]}';
  for (const body of ["", "ping", "a=&b=false", defaults, "null", '"a&b=1"', "[1]"])
    assert.deepEqual(fieldsOf(body), {}, body);
});

test("bodyFields() does not look into nested objects", () => {
  assert.deepEqual(fieldsOf('{"a":{"toString":1},"b":true}'), { a: "{}", b: "true" });
});

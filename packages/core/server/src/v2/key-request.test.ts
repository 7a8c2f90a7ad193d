import assert from "node:assert/strict";
import { test } from "node:test";
import { Form } from "./form.ts";
import { readKeyRequest } from "./key-request.ts";

test("readKeyRequest() confines every key to the user key root", () => {
  for (const [key, path] of [
    ["", "/1"],
    ["/a", "/1/a"],
    ["/a/./b//c/", "/1/a/b/c"],
    ["../0/version", "/1/0/version"],
    ["/x/../../0/version", "/1/0/version"],
  ] as const) {
    const { path: read } = readKeyRequest({
      method: "PUT",
      key,
      form: new Form([]),
      now: 0n,
    });
    assert.equal(read, path, key);
  }
});

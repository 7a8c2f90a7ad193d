import assert from "node:assert/strict";
import { test } from "node:test";
import { RequestError } from "./errors.ts";

test("a RequestError has a stack trace only on request, and other errors keep theirs", () => {
  assert.doesNotMatch(new RequestError("TooManyRequests").stack!, /\n/);
  assert.match(new RequestError("SessionExpired", { hasStack: true }).stack!, /\n +at /);
  assert.match(new Error("other").stack!, /\n +at /);
});

import assert from "node:assert/strict";
import { test } from "node:test";
import { messageOf } from "./error-message.ts";

test("messageOf describes errors, other values and an AggregateError without a message", () => {
  const errors = [new Error("a"), "b"];
  const thrown = [...errors, new AggregateError(errors), new AggregateError(errors, "both")];
  assert.deepEqual(thrown.map(messageOf), ["a", "b", "a; b", "both"]);
});

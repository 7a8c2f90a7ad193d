import assert from "node:assert/strict";
import { test } from "node:test";
import { utf8ToBytes } from "@kvorum/base";
import { explain, type Question, type RolePermission } from "./explanation.ts";

const granted = (
  role: string,
  access: RolePermission["access"],
  key: string,
  rangeEnd = "",
): RolePermission => ({
  role,
  access,
  key: utf8ToBytes(key),
  rangeEnd: utf8ToBytes(rangeEnd),
});

function outcome(question: Partial<Question>, ...all: RolePermission[]): readonly string[] {
  const asked: Question = { user: "u", access: "read", key: "a", isPrefix: true, ...question };
  const result = explain(asked, [...new Set(all.map(({ role }) => role))], all);
  return result.isPermitted ? result.permissions.map(({ role }) => role) : result.commands;
}

test("adjacent permissions cover a prefix together, unless they leave a gap", () => {
  const [low, high] = [granted("x", "read", "a", "am"), granted("y", "readwrite", "am", "\0")];
  assert.deepEqual(outcome({}, high, low), ["x", "y"]);
  assert.deepEqual(outcome({}, low, granted("y", "read", "an", "b")), [
    "etcdctl role grant-permission --prefix x read a",
  ]);
  assert.deepEqual(outcome({ isPrefix: false }, granted("x", "read", "a")), ["x"]);
  assert.deepEqual(outcome({ key: "" }, granted("x", "read", "\0", "\0")), ["x"]);
});

test("the command keeps the access that the role already has, and quotes its words", () => {
  assert.deepEqual(
    outcome({ access: "write" }, granted("other", "write", "z"), granted("x", "read", "a", "b")),
    ["etcdctl role grant-permission --prefix x readwrite a"],
  );
  assert.deepEqual(outcome({ key: "-$k", isPrefix: false }), [
    "etcdctl role add u",
    "etcdctl user grant-role u u",
    "etcdctl role grant-permission -- u read '-$k'",
  ]);
  assert.deepEqual(outcome({}, granted("shared", "read", "a/", "a0"), granted("u", "read", "z")), [
    "etcdctl role grant-permission --prefix u read a",
  ]);
});

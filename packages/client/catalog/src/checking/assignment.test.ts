import assert from "node:assert/strict";
import { test } from "node:test";
import { parseDefinition } from "../model/definition.ts";
import { DEFAULT_LAYOUT } from "../model/keys.ts";
import { NO_KEYS } from "../view/instance.ts";
import { assignedChecker } from "./assignment.ts";

const tcp = parseDefinition({ address: "a:1", checks: [{ type: "tcp" }] });

/** Checkers with an uppercase ID have no allow list. */
function assign(ids: string, definition = tcp): (string | null)[] {
  const checkers = new Map(
    [...ids].map((name) => {
      const value = { name, canProbe: name === name.toLowerCase(), ...DEFAULT_LAYOUT };
      return [name, { key: name, value, revision: 1, createRevision: 1, lease: null }];
    }),
  );
  return Array.from({ length: 3000 }, (_, at) =>
    assignedChecker({ service: "web", id: String(at), definition, keys: NO_KEYS }, checkers),
  );
}

test("instances are spread evenly, and only the share of a departed checker moves", () => {
  const [before, after] = [assign("abc"), assign("ca")];
  for (const id of "abc")
    assert.ok(Math.abs(before.filter((one) => one === id).length - 1000) < 100);
  assert.ok(before.every((id, at) => id === "b" || id === after[at]));
});

test("network checks need an allow list, and an agent's instances have no member", () => {
  assert.deepEqual(new Set(assign("aB")), new Set(["a"]));
  assert.deepEqual(new Set(assign("B")), new Set([null]));
  assert.deepEqual(new Set(assign("aB", { ...tcp, checks: [] })), new Set(["a", "B"]));
  assert.deepEqual(new Set(assign("ab", { ...tcp, isCheckedByAgent: true })), new Set([null]));
});

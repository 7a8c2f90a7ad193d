import assert from "node:assert/strict";
import { test } from "node:test";
import { byKey, copySteps, invert, kindOf, restoreSteps } from "./plans.ts";
import { Usage } from "./usage.ts";

const entry = (key: string, value: string, lease: string | null = null) => ({
  key,
  value,
  lease,
  revision: 5,
  createRevision: 5,
  version: 1,
});

test("a restore, a copy or an undo carries Consul's flags, but never a lock", () => {
  const stored = (value: string, session = "") =>
    `\udcffkvorum-consul-kv/1 {"flags":"7","lockIndex":${session ? 1 : 0},"session":"${session}"}\n${value}`;
  const past = entry("consul/a", stored("1", "old"));
  const [restore] = restoreSteps([past], byKey([entry("consul/a", stored("2", "new"))]));
  assert.equal(restore![0]!.after!.value, stored("1", "new"));
  const move = (target: string) => copySteps([past], () => target, byKey([]), true)[0]!;
  assert.equal(move("consul/b")[0]!.after!.value, stored("1"));
  assert.equal(move("plain")[0]!.after!.value, "1");
  assert.equal(invert(move("plain"), 9)[1]!.after!.value, stored("1"));
});

test("a restore changes only what differs, and keeps the leases of existing keys", () => {
  const past = [entry("same", "1"), entry("changed", "1", "old"), entry("deleted", "1")];
  const now = byKey([entry("same", "1"), entry("changed", "2", "new"), entry("added", "1")]);
  const changes = restoreSteps(past, now).flat();
  assert.deepEqual(
    changes.map((change) => `${kindOf(change)} ${change.key}`),
    ["update changed", "create deleted", "delete added"],
  );
  assert.deepEqual(changes[0]!.after, { value: "1", lease: "new" });
});

test("a restore makes a key permanent again, even if its value is unchanged", () => {
  const past = [entry("same", "1"), entry("changed", "1")];
  const now = byKey([entry("same", "1", "new"), entry("changed", "2", "new")]);
  assert.deepEqual(
    restoreSteps(past, now).map(([change]) => change!.after),
    Array(2).fill({ value: "1", lease: null }),
  );
});

test("a rename is one step that can be inverted, and must not overlap its source", () => {
  const [step] = copySteps([entry("a", "1")], () => "b", byKey([]), true);
  const undo = invert(step!, 9).map((change) => [
    kindOf(change),
    change.key,
    change.before?.revision,
  ]);
  assert.deepEqual(undo, [
    ["delete", "b", 9],
    ["create", "a", undefined],
  ]);
  const sources = [entry("a", "1"), entry("aa", "2")];
  assert.throws(() => copySteps(sources, (key) => `a${key}`, byKey([]), true), /overlaps/);
});

test("usage keeps the largest children of many", () => {
  const usage = new Usage("p/", "/");
  for (let i = 1000; i < 2000; i++)
    for (const name of "ab") usage.add(`p/${i}/${name}`, i === 1007 ? 50 : 1);
  assert.deepEqual([usage.children, usage.bytes, usage.largest().length], [1000, 2098, 100]);
  assert.deepEqual(usage.largest()[0], { kind: "prefix", path: "p/1007/", keys: 2, bytes: 100 });
});

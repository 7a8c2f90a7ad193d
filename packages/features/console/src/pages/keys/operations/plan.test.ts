import assert from "node:assert/strict";
import { test } from "node:test";
import { BULK_BYTES } from "@kvorum/key-formats/limits";
import { networkProblem, Problem } from "../../../api/problem.ts";
import { ModelCluster, memoryJournal } from "../../../testing/model-cluster.ts";
import { applyPlan, deleteAll, finishPlan } from "./apply.ts";
import type { Write } from "./cluster.ts";
import { resultOf, reversalOf, stateOf, titleOf } from "./describe.ts";
import { isFromOtherHistory, REQUEST_LIFETIME_MS, settle } from "./history.ts";
import {
  type Intent,
  latest,
  newOperation,
  type Operation,
  undoIntent,
  undosOf,
} from "./journal.ts";
import { type PlanOptions, planOperation } from "./plan.ts";

function setUp(values: Record<string, string> = {}) {
  const [model, journal] = [new ModelCluster(), memoryJournal()];
  model.set(values);
  const start = (intent: Intent) => newOperation(intent, model.current, model.time);
  const plan = (operation: Operation, options?: PlanOptions) =>
    planOperation(model, journal, operation, options);
  /** @param maxKeys - stops once this many keys are done. */
  const apply = async (operation: Operation, options?: PlanOptions, maxKeys = Infinity) => {
    const stop = (done: number) => assert.ok(done < maxKeys, "stopped");
    const applied = applyPlan(model, journal, await plan(operation, options), stop);
    await (maxKeys === Infinity ? applied : assert.rejects(applied, /stopped/));
    return latest(journal, operation);
  };
  const run = (intent: Intent, options?: PlanOptions) => apply(start(intent), options);
  const undo = (operation: Operation) => start(undoIntent(operation, ""));
  return { model, journal, start, plan, apply, run, undo };
}

const rename = (source: string, target: string, isPrefix = true): Intent => ({
  kind: "rename",
  source,
  target,
  isPrefix,
});
const restore = (source: string, revision: number, isPrefix = true): Intent => ({
  kind: "restore",
  source,
  revision,
  isPrefix,
});
const FOUR = { "a/1": "1", "a/2": "2", "a/3": "3", "a/4": "4" };

test("an undo names a renamed key that has changed, and moves it back only on request", async () => {
  const { model, run, plan, apply, undo } = setUp(FOUR);
  const undoing = undo(await run(rename("a/", "b/")));
  model.set({ "b/1": "newer", "b/2": null, "a/3": "recreated" });
  const { conflicts, kept } = await plan(undoing);
  assert.deepEqual([conflicts.map((step) => step[1]!.key), kept], [["b/1"], ["b/2", "a/3"]]);
  assert.equal(resultOf(await apply(undoing)), "Reverted 1 key, and skipped 3 (b/1, b/2, a/3)");
  assert.deepEqual(model.values(), { "b/1": "newer", "a/3": "recreated", "b/3": "3", "a/4": "4" });
  await apply(undoing, { includesConflicts: true });
  assert.deepEqual(model.values(), { "a/1": "newer", "a/3": "recreated", "b/3": "3", "a/4": "4" });
  model.set({ "a/4": "later" });
  assert.deepEqual((await plan(undoing)).kept, ["b/2", "a/3"]);
});

test("an undo can be undone, also if the rename has overwritten a key in its own prefix", async () => {
  const { model, run, apply, undo, plan } = setUp({ "a/x": "1", "a/b/b/x": "2" });
  const before = model.values();
  const renamed = await run(rename("a/", "a/b/"));
  const after = model.values();
  const undone = await apply(undo(renamed));
  assert.deepEqual([model.values(), undone.keys], [before, 2]);
  assert.equal((await plan(undo(renamed))).skippedKeys.length, 0);
  assert.equal((await apply(undo(undone))).keys, 2);
  assert.deepEqual(model.values(), after);
});

test("a key that changes after the preview is skipped and named, and can then be included", async () => {
  const { model, journal, start, plan, apply } = setUp(FOUR);
  const operation = start(rename("a/", "b/"));
  const preview = await plan(operation);
  model.set({ "b/4": "theirs", "a/3": "newer", "a/5": "5" });
  await finishPlan(model, journal, preview);
  assert.equal(
    resultOf(latest(journal, operation)),
    "Renamed 2 keys, and skipped 3 (a/3, b/4, a/5)",
  );
  assert.equal(resultOf(await apply(operation, { includesConflicts: true })), "Renamed 5 keys");
  assert.deepEqual(model.values(), {
    "b/1": "1",
    "b/2": "2",
    "b/3": "newer",
    "b/4": "4",
    "b/5": "5",
  });
});

test("an included key is tried again, but a later conflict on another key is not included", async () => {
  const { model, journal, start, plan } = setUp({ "a/1": "1", "a/2": "2" });
  const operation = start(rename("a/", "b/"));
  const stale = await plan(operation);
  model.set({ "a/1": "x", "a/2": "x" });
  await assert.rejects(finishPlan(model, journal, stale), /Nothing .* a\/1 and 1 other key/);
  assert.deepEqual(journal.read(), []);
  const options = { includesConflicts: true };
  const preview = await plan(operation, options);
  model.set({ "a/1": "y", "b/2": "theirs" });
  await finishPlan(model, journal, preview, options);
  assert.deepEqual(model.values(), { "b/1": "y", "a/2": "x", "b/2": "theirs" });
});

test("an operation from another history is neither undone nor continued", async () => {
  const deletion = { kind: "delete", source: "a/", isPrefix: true } as const;
  const cleared = { "a/1": null, "a/2": null };
  const values = { "a/1": "1", "a/2": "2" };
  const copy = { ...rename("a/", "a/b"), kind: "copy" } as Intent;
  for (const [intent, isListed, ...history] of [
    [copy, true, values],
    [copy, true, values, { "a/b1": "theirs", "a/b2": "2" }],
    [copy, false, values, { "a/b1": "1", "a/b2": "theirs" }],
    [copy, true, values, { other: "1" }],
    [deletion, true, { "a/1": "theirs", "a/2": "2" }, cleared],
    [deletion, true, values, { "a/1": null }],
    [{ ...deletion, isStepwise: true }, false, values, { "a/1": "theirs", "a/2": null }],
  ] as const) {
    const { model, journal, start, apply, undo } = setUp(values);
    const started = start(intent);
    if (intent === deletion) await deleteAll(model, journal, started, model.state().get("a/1"));
    else await apply(started);
    const operation = latest(journal, started);
    assert.equal(await isFromOtherHistory(model, operation), false);
    const other = new ModelCluster();
    for (const writes of history) other.set(writes);
    assert.equal(await isFromOtherHistory(other, operation), isListed);
    await assert.rejects(planOperation(other, journal, undo(operation)), /another cluster/);
    if (isListed) await assert.rejects(planOperation(other, journal, operation), /another cluster/);
  }
});

test("an operation that was recorded without a digest is neither undone nor continued", async () => {
  const { model, journal, run, undo } = setUp(FOUR);
  const { digest: _digest, witness: _witness, ...operation } = await run(rename("a/", "b/"));
  journal.write([operation]);
  assert.equal(await isFromOtherHistory(model, operation), true);
  for (const one of [undo(operation), operation])
    await assert.rejects(planOperation(model, journal, one), /another cluster/);
});

test("a key whose lease expires after the preview is skipped and named", async () => {
  const { model, journal, start, plan } = setUp({ "a/1": "1", "a/3": "3" });
  model.set({ "a/2": "2" }, "lease");
  const deletedAt = model.set({ "a/1": null, "a/2": null, "a/3": null });
  const [all, leased] = await Promise.all(
    ["a/", "a/2"].map((prefix) => plan(start({ kind: "undelete", prefix, deletedAt }))),
  );
  model.revoke("lease");
  await assert.rejects(finishPlan(model, journal, leased!), { code: "LeaseNotFound" });
  await finishPlan(model, journal, all!);
  assert.deepEqual(model.values(), { "a/1": "1", "a/3": "3" });
  assert.deepEqual(latest(journal, all!.operation).skippedKeys, ["a/2"]);
});

test("the state and the titles follow each undo and redo", async () => {
  const { journal, run, start, apply } = setUp(FOUR);
  const renamed = await run(rename("a/", "b/"));
  let last = renamed;
  for (const [verb, state] of [
    ["Undo", "Undone"],
    ["Redo", "Redone"],
    ["Undo", "Undone"],
  ]) {
    assert.equal(reversalOf(last.intent), verb);
    last = await apply(start(undoIntent(last, titleOf(last.intent))));
    assert.equal(titleOf(last.intent), `${verb}: Rename a/ to b/`);
    assert.equal(stateOf(renamed, undosOf(journal, renamed)), state);
  }
});

test("a deletion is undone once Recently deleted has restored all of its keys", async () => {
  const { model, journal, start, run } = setUp(FOUR);
  const started = start({ kind: "delete", source: "a/", isPrefix: true });
  await deleteAll(model, journal, started);
  const [deletion, deletedAt] = [latest(journal, started), model.current];
  for (const [prefix, state] of [
    ["a/1", "Finished"],
    ["", "Undone"],
  ] as const) {
    await run({ kind: "undelete", prefix, deletedAt });
    assert.equal(stateOf(deletion, undosOf(journal, deletion)), state);
  }
});

test("after a compaction, a rename can be continued, but not undone", async () => {
  const { model, start, plan, apply, undo } = setUp(FOUR);
  const operation = await apply(start(rename("a/", "a/b/")), {}, 2);
  model.compactedAt = model.set({ "a/1": "recreated" });
  assert.deepEqual((await plan(operation)).kept, ["a/1"]);
  await assert.rejects(plan(undo(await apply(operation))), /compacted/);
  assert.deepEqual(Object.keys(model.values()).sort(), ["a/1", "a/b/1", "a/b/2", "a/b/3", "a/b/4"]);
  const subject = { prefixes: [""], transactions: [2] };
  await assert.rejects(plan(start({ kind: "undo", title: "", subject })), /compacted/);
});

test("a continued operation does not repeat a write that another client has followed", async () => {
  const { model, start, plan, apply } = setUp({ ...FOUR, "a/5": "5" });
  const copy = await apply(start({ ...rename("a/", "b/"), kind: "copy" } as Intent), {}, 2);
  model.set({ "b/1": null, "b/2": "newer" });
  assert.deepEqual((await plan(copy)).kept, ["b/1", "b/2"]);
  await apply(copy, { includesConflicts: true });
  assert.deepEqual(
    [model.values()["b/1"], model.values()["b/2"], model.values()["b/5"]],
    [undefined, "newer", "5"],
  );
});

test("a rename must not overlap its source", async () => {
  await assert.rejects(setUp({ a: "1", aa: "2" }).run(rename("a", "aa")), /overlaps/);
});

test("the undo of a revision restores keys before it deletes any", async () => {
  const { model, start, plan } = setUp({ z: "1", m: "2" });
  const subject = {
    prefixes: [""],
    transactions: [model.set({ a: "1", z: null, m: "3", zz: "4" })],
  };
  const { steps } = await plan(start({ kind: "undo", title: "", subject }));
  assert.deepEqual(
    steps.flat().map(({ key, value }) => `${key}=${value}`),
    ["m=2", "z=1", "a=null", "zz=null"],
  );
});

test("a lost request claims neither a similar write nor another operation's, and then expires", async () => {
  const { model, journal, start, plan, run } = setUp(FOUR);
  const operation = start(rename("a/1", "b", false));
  const failing = (error: Error) => ({ ...model, write: () => Promise.reject(error) });
  const apply = async (error: Error) =>
    assert.rejects(
      applyPlan(failing(error), journal, await plan(operation), () => {}),
      error,
    );
  const problem = (code: string) =>
    new Problem({ code, status: 507, title: "", outcome: "did not happen" });
  await apply(problem("QuotaExceeded"));
  assert.deepEqual(journal.read(), []);
  model.time = 1000;
  await apply(problem("NoSpace"));
  await apply(networkProblem(false));
  await apply(problem("QuotaExceeded"));
  model.set({ backup: "1" });
  await run(rename("a/1", "b", false));
  model.set({ b: null, "a/1": "1" });
  model.set({ b: "similar", "a/1": null });
  model.set({ b: "1", "a/1": "x" });
  model.set({ b: "1", "a/1": null });
  model.time += REQUEST_LIFETIME_MS;
  const settled = await settle(model, journal, operation);
  assert.deepEqual(
    [resultOf(settled), settled.unconfirmed.length],
    ["No change is confirmed yet", 2],
  );
  model.time++;
  await settle(model, journal, operation);
  assert.equal(journal.read().length, 1);
});

test("a lost deletion of a prefix does not claim another client's deletions", async () => {
  const { model, journal, start } = setUp(FOUR);
  const operation = start({ kind: "delete", source: "a/", isPrefix: true });
  const lost = { ...model, deletePrefix: () => Promise.reject(networkProblem(false)) };
  await assert.rejects(deleteAll(lost, journal, operation));
  model.set({ "a/1": null });
  model.set({ "a/2": "newer" });
  model.set({ "a/2": null, "a/3": null, "a/4": null });
  assert.equal((await settle(model, journal, operation)).keys, 0);
});

test("the undo of a deletion names the keys that exist again or whose lease has expired", async () => {
  const { model, journal, start, plan, apply, undo } = setUp(FOUR);
  model.set({ "a/leased": "5" }, "L");
  const deletion = start({ kind: "delete", source: "a/", isPrefix: true });
  await deleteAll(model, journal, deletion);
  model.revoke("L");
  model.set({ "a/2": "newer" });
  const undoing = await apply(undo(latest(journal, deletion)));
  const { kept, expired } = await plan(undoing);
  assert.deepEqual([kept, expired], [["a/2"], ["a/leased"]]);
  await apply(undoing, { restoresExpired: true });
  assert.deepEqual(model.values(), { ...FOUR, "a/2": "newer", "a/leased": "5" });
  assert.equal(model.state().get("a/leased")!.lease, null);
});

test("an undo skips a key whose lease has expired", async () => {
  const { model, run, plan, undo } = setUp();
  model.set({ a: "1" }, "L");
  const deletion = await run({ kind: "delete", source: "a", isPrefix: false });
  model.revoke("L");
  const { steps, expired } = await plan(undo(deletion));
  assert.deepEqual([steps, expired], [[], ["a"]]);
});

test("a rename and its undo include the keys of queues, and a restore skips them", async () => {
  const job = `mails/items/00000-0000000000000007-${crypto.randomUUID()}`;
  const { model, run, apply, undo } = setUp({ [`a/${job}`]: "1" });
  const renamed = await run(rename("a/", "b/"));
  assert.equal((await run(restore("", 2))).keys, 0);
  await apply(undo(renamed));
  assert.deepEqual(model.values(), { [`a/${job}`]: "1" });
});

test("a restore, a copy or an undo carries Consul's flags, but never a lock", async () => {
  const stored = (value: string, session = "") =>
    `\udcffkvorum-consul-kv/1 {"flags":"7","lockIndex":${session ? 1 : 0},"session":"${session}"}\n${value}`;
  const { model, run, apply, undo } = setUp({ "consul/a": stored("1", "old") });
  model.set({ "consul/a": stored("2", "new") });
  await run(restore("consul/", 2));
  assert.deepEqual(model.values(), { "consul/a": stored("1", "new") });
  const moved = await run(rename("consul/a", "plain", false));
  assert.deepEqual(model.values(), { plain: "1" });
  await apply(undo(moved));
  assert.deepEqual(model.values(), { "consul/a": stored("1") });
});

test("a restore keeps the lease of an existing key, unless the key was permanent", async () => {
  const { model, run } = setUp({ permanent: "1", same: "1", deleted: "1" });
  const revision = model.set({ leased: "1" }, "old");
  model.set({ permanent: "1", leased: "2", deleted: null, added: "1" }, "new");
  assert.equal((await run(restore("", revision))).keys, 4);
  assert.deepEqual(
    [...model.state().values()].map(({ key, value, lease }) => `${key}=${value} ${lease}`).sort(),
    ["deleted=1 null", "leased=1 new", "permanent=1 null", "same=1 null"],
  );
});

test("a delayed transaction is recognized while a plan is read, and after an undo has started", async () => {
  const { model, journal, start, plan, apply, undo } = setUp({ ...FOUR, "a/5": "5", "a/6": "6" });
  const operation = await apply(start(rename("a/", "a/b/")), {}, 2);
  const delay = async () => {
    let writes: readonly Write[] = [];
    const write = async (sent: readonly Write[]) => {
      if (sent.length > 4) return await model.write(sent);
      writes = sent;
      throw networkProblem(false);
    };
    await assert.rejects(applyPlan({ ...model, write }, journal, await plan(operation), () => {}));
    return () => model.write(writes);
  };
  const deliver = await delay();
  const range = (prefix: string) => deliver().then(() => model.range(prefix));
  const { steps } = await planOperation({ ...model, range }, journal, operation);
  assert.deepEqual(
    steps.map(([copy]) => copy!.key),
    ["a/b/5", "a/b/6"],
  );

  const deliverLast = await delay();
  const undoing = undo(latest(journal, operation));
  await deliverLast();
  assert.equal((await apply(undoing)).keys, 6);
});

test("a new plan updates the counts of the record", async () => {
  const { model, journal, start, plan, apply } = setUp(FOUR);
  const copy = await apply(start({ ...rename("a/", "b/"), kind: "copy" } as Intent));
  model.set({ "a/1": "newer", "a/5": "5", "a/6": "6", "b/6": "theirs" });
  await plan(copy);
  assert.equal(resultOf(latest(journal, copy)), "Copied 4 of 5 keys, and skipped 1 (b/6)");
});

test("an undo skips a whole rename if the key that it overwrote had a lease that has expired", async () => {
  const { model, run, plan, undo } = setUp({ "a/1": "1", "a/2": "2" });
  model.set({ "b/1": "lock", "b/2": "lock" }, "L");
  const undoing = undo(await run(rename("a/", "b/")));
  model.revoke("L");
  model.set({ "b/2": "newer" });
  const { steps, skippedKeys } = await plan(undoing, { includesConflicts: true });
  assert.deepEqual([steps, skippedKeys.length], [[], 2]);
});

test("a deletion that is restored in parts is unfinished until its last part", async () => {
  const large = "x".repeat(BULK_BYTES / 2);
  const { model, journal, start, apply, undo } = setUp({ ...FOUR, "a/1": large, "a/2": large });
  const deleting = start({ kind: "delete", source: "a/", isPrefix: true });
  await deleteAll(model, journal, deleting);
  const undoing = undo(latest(journal, deleting));
  assert.equal(resultOf(await apply(undoing)), "Restored 3 of at least 4 keys");
  assert.equal(resultOf(await apply(undoing)), "Restored 4 keys");
  assert.deepEqual(Object.keys(model.values()).sort(), Object.keys(FOUR));
});

/** Interrupts each kind of operation and its undo at every request, next to another writer. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "@kvorum/base";
import { searchSeeds } from "@kvorum/base/testing";
import { networkProblem, Problem } from "../../../api/problem.ts";
import { ModelCluster, memoryJournal } from "../../../testing/model-cluster.ts";
import { applyPlan, deleteAll, deleteUnchanged, finishPlan } from "./apply.ts";
import type { Cluster } from "./cluster.ts";
import { REQUEST_LIFETIME_MS, settle } from "./history.ts";
import {
  type Intent,
  isAtomicDeletion,
  latest,
  moveOf,
  newOperation,
  type Operation,
  undoIntent,
} from "./journal.ts";
import { planOperation } from "./plan.ts";

const FAULTS = [
  /** The member fails the request, as during an election. */
  "rejected",
  "request lost",
  "response lost",
  /** The request is applied some time after the client has stopped waiting. */
  "delayed",
  /** The page is reloaded, so no code runs after the request has been applied. */
  "reload",
  /** Another client writes one of the request's keys just before it. */
  "conflict",
] as const;
type Fault = (typeof FAULTS)[number];

const NAMES = ["a", "b", "c", "d", "e", "f"];
const entries = NAMES.slice(1).map((name) => ({
  key: `old/${name}`,
  value: `file ${name}`,
  hadLease: false,
}));

const INTENTS = {
  rename: { kind: "rename", source: "old/", target: "new/", isPrefix: true },
  "rename into the source": { kind: "rename", source: "old/", target: "old/sub/", isPrefix: true },
  copy: { kind: "copy", source: "old/", target: "new/", isPrefix: true },
  "deletion of a prefix": { kind: "delete", source: "old/", isPrefix: true },
  "deletion of a prefix in steps": {
    kind: "delete",
    source: "old/",
    isPrefix: true,
    isStepwise: true,
  },
  "deletion of a key": { kind: "delete", source: "old/a", isPrefix: false },
  import: { kind: "import", prefix: "old/", fileName: "f", digest: 0, overwrites: true, form: {} },
  restore: { kind: "restore", source: "old/", isPrefix: true, revision: 2 },
} satisfies Record<string, Intent>;

class Run {
  readonly model = new ModelCluster();
  readonly journal = memoryJournal();
  readonly #random: SeededRandom;
  readonly #intent: Intent;
  readonly #hasWriter: boolean;
  readonly #fault: { kind: Fault; at: number };
  /** The number of requests so far. */
  requests = 0;
  #values = 0;
  #delayed: (() => Promise<unknown>) | null = null;
  #onReload = () => {};

  constructor(
    seed: number,
    intent: Intent,
    hasWriter: boolean,
    fault: { kind: Fault; at: number },
  ) {
    this.#random = new SeededRandom(seed);
    this.#intent = intent;
    this.#hasWriter = hasWriter;
    this.#fault = fault;
    const { model } = this;
    model.set(
      Object.fromEntries(NAMES.slice(0, 5).map((name) => [`old/${name}`, `first ${name}`])),
    );
    model.set({
      "old/b": "second b",
      "old/c": null,
      "old/f": "second f",
      "old/g": "g",
      "new/b": "target",
    });
    model.set({ "old/d": "leased" }, "lease");
  }

  #writeOther(key: string): void {
    this.model.set({ [key]: this.#random.chance(1, 4) ? null : `other ${this.#values++}` });
  }

  async #deliver(): Promise<void> {
    const send = this.#delayed;
    this.#delayed = null;
    await send?.().catch((error) => assert.ok(error instanceof Problem));
  }

  async #request(name: keyof Cluster, args: unknown[]): Promise<unknown> {
    const { model } = this;
    const random = this.#random;
    const { author } = model;
    const send = () => {
      const current = model.author;
      model.author = author;
      const result = (model[name] as (...args: unknown[]) => Promise<unknown>)(...args);
      model.author = current;
      return result;
    };
    if (random.chance(1, 8)) await this.#deliver();
    if (this.#hasWriter && random.chance(1, 12))
      this.#writeOther(
        random.pick(["old/", "new/", "old/sub/", "elsewhere/"]) + random.pick(NAMES),
      );
    const isRead = name !== "write" && name !== "deletePrefix";
    const fault = this.requests++ === this.#fault.at ? this.#fault.kind : null;
    if (fault === "conflict" && name === "write")
      this.#writeOther(random.pick(args[0] as { key: string }[]).key);
    if (fault === "conflict" && name === "deletePrefix") this.#writeOther("old/z");
    if (fault === null || fault === "conflict") return await send();
    if (fault === "rejected")
      throw new Problem({
        code: "NoLeader",
        status: 503,
        title: "No leader",
        outcome: "did not happen",
      });
    if (fault === "delayed") this.#delayed = send;
    else if (fault !== "request lost")
      await send().catch((error) => assert.ok(error instanceof Problem));
    if (fault !== "reload") throw networkProblem(isRead);
    this.#onReload();
    return await new Promise(() => {});
  }

  readonly #cluster = new Proxy(this.model, {
    get: (model, name: keyof Cluster) =>
      name === "now" ? model.now : (...args: unknown[]) => this.#request(name, args),
  }) as Cluster;

  /** Plans and applies once. Returns whether nothing was left to do. */
  async #attempt(operation: Operation): Promise<boolean> {
    const { journal, model } = this;
    const { intent } = operation;
    if (isAtomicDeletion(intent)) {
      if ((await settle(this.#cluster, journal, operation)).keys > 0) return true;
      if (await model.wasEmpty("old/", model.current)) return true;
      await this.#deliver();
      if ((await settle(model, journal, operation)).keys > 0) return true;
      // The dialog shows a new preview.
      const [sample] = await model.range("old/");
      return await deleteAll(
        this.#cluster,
        journal,
        { ...operation, revision: model.current },
        sample,
      );
    }
    const plan = await planOperation(this.#cluster, journal, operation, { entries });
    if (plan.steps.length > 0) await applyPlan(this.#cluster, journal, plan, () => {});
    return plan.steps.length === 0;
  }

  /** Continues after each interruption, or stops at the first if `finishes` is false. */
  async drive(intent: Intent, finishes: boolean): Promise<Operation> {
    const { model, journal } = this;
    const operation = newOperation(intent, model.current, model.time);
    model.author = operation.id;
    for (let attempts = 0; ; attempts++) {
      assert.ok(attempts < 50, "the operation cannot be finished");
      const reloaded = new Promise<null>((resolve) => {
        this.#onReload = () => resolve(null);
      });
      const isDone = await Promise.race([this.#attempt(operation), reloaded]).catch((error) => {
        if (error instanceof Problem) return null;
        throw error;
      });
      await this.#checkCounts(operation);
      if (isDone || (isDone === null && !finishes)) break;
    }
    await this.#deliver();
    model.time += REQUEST_LIFETIME_MS + 1;
    const settled = await settle(model, journal, operation);
    assert.deepEqual(settled.unconfirmed, []);
    await this.#checkCounts(operation);
    this.#checkWrites(settled);
    return settled;
  }

  #writesOf({ id }: Operation) {
    return this.model.log.filter(({ author }) => author === id);
  }

  async #checkCounts(started: Operation): Promise<void> {
    const writes = this.#writesOf(started);
    // This settles a copy, so that the code under test must still do so itself.
    const copy = memoryJournal();
    copy.write(this.journal.read());
    const operation = await settle(this.model, copy, started);
    if (this.#isIdenticalWriteClaimed(operation)) return;
    assert.deepEqual(
      new Set(operation.transactions),
      new Set(writes.map(({ revision }) => revision)),
    );
    assert.equal(operation.writes, writes.length);
    assert.equal(operation.keys, writes.length / (moveOf(operation) ? 2 : 1));
  }

  /** The other writer's values are unique, but it can make the very deletion whose request was lost. */
  #isIdenticalWriteClaimed({ transactions }: Operation): boolean {
    const claimed = this.model.log.filter(
      ({ revision, author }) => author === "other" && transactions.includes(revision),
    );
    assert.ok(claimed.length <= 1 && !claimed[0]?.result, "another client's write is claimed");
    return claimed.length > 0;
  }

  /** No key is lost: a write discards only what the user has seen in a preview. */
  #checkWrites(operation: Operation): void {
    const { intent } = operation;
    const writes = this.#writesOf(operation);
    assert.equal(
      new Set(writes.map(({ key }) => key)).size,
      writes.length,
      "a key is written twice",
    );
    if (isAtomicDeletion(intent)) return;
    const move = moveOf(operation);
    for (const { key, revision, past, result } of writes) {
      const isMoved =
        move !== undefined &&
        writes.some(
          (copy) =>
            copy.revision === revision &&
            copy.key === move.target + key.slice(move.source.length) &&
            copy.result !== undefined &&
            copy.result.value === past?.value &&
            copy.result.lease === past.lease,
        );
      if (move && !result) assert.ok(isMoved, `${key} is deleted without its copy`);
      if (past && !isMoved && intent.kind !== "undo")
        assert.ok(past.modRevision <= operation.revision, `a newer value of ${key} is discarded`);
    }
  }

  /** An undo reverts exactly the writes that no other client has followed. */
  checkUndo(operation: Operation, undo: Operation): void {
    const { log } = this.model;
    const own = log.filter(({ revision }) => operation.transactions.includes(revision));
    for (const { key, past, result } of this.#writesOf(undo)) {
      const write = own.find((one) => one.key === key);
      assert.ok(write, `the operation has not written ${key}`);
      assert.equal(past?.modRevision, write.result?.modRevision, `${key} has been written since`);
      assert.deepEqual([result?.value, result?.lease], [write.past?.value, write.past?.lease]);
    }
    const move = moveOf(operation);
    const isUntouched = (key: string, revision: number) =>
      !log.some((one) => one.key === key && one.revision > revision && one.author === "other");
    for (const { key, revision, past } of own) {
      const name = (one: string) => one.slice(one.lastIndexOf("/"));
      const group = own.filter((one) => one.key === key || (move && name(one.key) === name(key)));
      if (group.every((one) => isUntouched(one.key, revision)))
        assert.equal(this.model.values()[key], past?.value, `${key} is not reverted`);
    }
  }

  async scenario(): Promise<void> {
    const { model, journal } = this;
    const before = model.values();
    const finishes = this.#random.chance(2, 3);
    const operation = await this.drive(this.#intent, finishes);
    const isAlone = () =>
      !model.log.some(({ author, revision }) => author === "other" && revision > 4);
    if (finishes && isAlone()) {
      assert.deepEqual(model.values(), expectedState(this.#intent, before));
      assert.deepEqual([operation.remaining, operation.skipped], [0, 0]);
    }
    if (operation.keys === 0) return;
    const undo = await this.drive(undoIntent(latest(journal, operation), ""), true);
    this.checkUndo(operation, undo);
    if (isAlone()) assert.deepEqual([model.values(), undo.keys], [before, operation.keys]);
  }
}

function expectedState(intent: Intent, before: Record<string, string>): Record<string, string> {
  const { "new/b": target, ...sources } = before;
  const others = { "new/b": target! };
  const under = (prefix: string) =>
    Object.fromEntries(
      Object.entries(sources).map(([key, value]) => [key.replace("old/", prefix), value]),
    );
  if (intent.kind === "rename") return { ...others, ...under(intent.target) };
  if (intent.kind === "copy") return { ...before, ...under(intent.target) };
  if (intent.kind === "import")
    return { ...before, ...Object.fromEntries(entries.map(({ key, value }) => [key, value])) };
  if (intent.kind === "restore")
    return {
      ...others,
      ...Object.fromEntries(NAMES.slice(0, 5).map((name) => [`old/${name}`, `first ${name}`])),
    };
  const { "old/a": _deleted, ...rest } = before;
  return "isPrefix" in intent && intent.isPrefix ? others : rest;
}

for (const [title, intent] of Object.entries(INTENTS)) {
  test(`${title}: an interruption at any request loses no key, and every count is true`, async () => {
    for (const seed of searchSeeds("1-1")) {
      for (const hasWriter of [false, true]) {
        for (const kind of FAULTS) {
          for (let at = 0, isReached = true; isReached; at++) {
            // Each run has its own schedule for the other writer.
            const run = new Run((seed * 7919 + at) >>> 0, intent, hasWriter, { kind, at });
            await run.scenario().catch((cause) => {
              const fault = `${kind} at request ${at}, ${hasWriter ? "with" : "without"} a writer`;
              throw new Error(`KVORUM_SEEDS=${seed}-${seed}: ${fault}`, { cause });
            });
            isReached = run.requests > at;
          }
        }
      }
    }
  });
}

/** Before every request, another client rewrites `hot` and creates a key next to it. */
function withSteadyWriter(model: ModelCluster, hot: string): Cluster {
  let budget = 12;
  return new Proxy(model, {
    get: (_, name: keyof Cluster) =>
      name === "now"
        ? model.now
        : (...args: unknown[]) => {
            model.set({
              [hot]: `hot ${model.current}`,
              ...(budget-- > 0 && { [`${hot}${budget}`]: "" }),
            });
            return (model[name] as (...args: unknown[]) => unknown)(...args);
          },
  });
}

for (const [title, intent] of Object.entries(INTENTS)) {
  if (title === "deletion of a key") continue;
  test(`${title}: it and its undo finish under concurrent writes, and name its key`, async () => {
    const { model, journal } = new Run(1, intent, false, { kind: "rejected", at: -1 });
    const isQuiet = ([key]: [string, string]) => !/\/[bd]/.test(key);
    const quiet = (values: Record<string, string>) =>
      Object.fromEntries(Object.entries(values).filter(isQuiet));
    const run = async (next: Intent, hot: string) => {
      const operation = newOperation(next, model.current, 0);
      const cluster = withSteadyWriter(model, hot);
      if (isAtomicDeletion(next))
        await deleteUnchanged(cluster, journal, operation, model.state().get("old/a")!);
      else {
        const preview = await planOperation(model, journal, operation, { entries });
        await finishPlan(cluster, journal, preview, { entries });
      }
      const finished = latest(journal, operation);
      assert.match(model.values()[hot]!, /^hot/);
      assert.equal(finished.remaining, 0);
      assert.ok(
        finished.skippedKeys!.some((key) => key.startsWith(hot)),
        `${finished.skippedKeys}`,
      );
      return finished;
    };
    const before = model.values();
    const operation = await run(intent, intent.kind === "copy" ? "new/b" : "old/b");
    assert.deepEqual(quiet(model.values()), quiet(expectedState(intent, before)));
    const written = model.log.findLast(
      ({ key, author }) => author === "console" && /\/[cd]$/.test(key),
    )!;
    await run(undoIntent(operation, ""), written.key);
    const others = (values: Record<string, string>) =>
      Object.entries(quiet(values))
        .filter(([key]) => !key.startsWith(written.key))
        .sort();
    assert.deepEqual(others(model.values()), others(before));
  });
}

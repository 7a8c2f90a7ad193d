import assert from "node:assert/strict";
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { type TestContext, test } from "node:test";
import { FakeTime, temporaryDirectory } from "@kvorum/base/testing";
import { dataLayout, keptStorePaths, NodeFileSystem } from "@kvorum/storage";
import { recordLog } from "../testing/fakes.ts";
import type { Relation } from "./history-comparison.ts";
import { StoreKeeper } from "./store-keeper.ts";

function setUp(t: TestContext) {
  const path = temporaryDirectory(t);
  const { snapDirectory, lmdbFile } = dataLayout(path);
  mkdirSync(snapDirectory, { recursive: true });
  /** Starts a member with a store, and offers it a snapshot. */
  return async (
    content: string,
    relation: Relation | "slow" | "late",
    { isConfirmed = false, isAccepted = true, freeBytes = 2 ** 40, revision = 5 } = {},
  ) => {
    rmSync(lmdbFile, { force: true });
    writeFileSync(lmdbFile, content);
    const time = new FakeTime();
    let outcome = "ignored";
    const keeper = new StoreKeeper({
      id: 1n,
      clock: time,
      timers: time,
      logger: recordLog().log,
      failed: (error) => void (outcome = (error as Error).name),
      monitor: {
        isConfirmed,
        comparePrefix: () =>
          new Promise((resolve) => {
            if (relation === "late") time.after(3000, () => resolve("differs"));
            else if (relation !== "slow") resolve(relation);
          }),
      },
      disk: {
        directory: { path } as never,
        fileSystem: Object.assign(new NodeFileSystem(), { freeBytes: () => freeBytes }),
        store: { revision },
        backend: { flush: (done) => done(null) },
      },
    });
    const guardedInstall = keeper.arriving(2n);
    if (relation === "late") await time.advanceSettled(4000);
    const installed = guardedInstall(() => isAccepted);
    await time.advanceSettled(2000);
    if (await installed) outcome = "installed";
    const kept = Object.entries(keptStorePaths(path)).filter(([, file]) => existsSync(file));
    return [outcome, ...kept.map(([kind, file]) => `${kind} ${readFileSync(file)}`)].join(", ");
  };
}

test("a store is not kept if it is empty, matches, or is not replaced", async (t) => {
  const offer = setUp(t);
  assert.equal(await offer("a", "same"), "installed");
  assert.equal(await offer("a", "unknown", { isConfirmed: true }), "installed");
  assert.equal(await offer("a", "unknown", { revision: 1 }), "installed");
  assert.equal(await offer("a", "differs", { isAccepted: false }), "ignored");
});

test("one store is kept, and one that differs is never destroyed", async (t) => {
  const offer = setUp(t);
  assert.equal(await offer("a", "unknown", { freeBytes: 1000 }), "installed");
  assert.equal(await offer("a", "differs", { freeBytes: 1000 }), "DivergedHistory");
  assert.equal(await offer("a", "unknown"), "installed, unverified a");
  assert.equal(await offer("b", "slow"), "installed, unverified b");
  assert.equal(await offer("c", "differs"), "installed, diverged c");
  assert.equal(await offer("d", "unknown"), "installed, diverged c");
  assert.equal(await offer("e", "differs"), "DivergedHistory, diverged c");
});

test("a comparison that ends during a long transfer counts", async (t) => {
  assert.equal(await setUp(t)("a", "late"), "installed, diverged a");
});

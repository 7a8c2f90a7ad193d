import assert from "node:assert/strict";
import { test } from "node:test";
import { MemoryAccount, MemoryBudget } from "./memory-account.ts";

function make(limitBytes: number): {
  budget: MemoryBudget;
  account: MemoryAccount;
  exceeded: number[];
} {
  const budget = new MemoryBudget(limitBytes);
  const exceeded: number[] = [];
  const sink = { memoryExceeded: () => exceeded.push(budget.usedBytes) };
  return { budget, account: new MemoryAccount(budget, sink), exceeded };
}

test("MemoryAccount reports an exceeded budget on a charge, but not on a release", () => {
  const { budget, account, exceeded } = make(100);
  account.charge(100);
  assert.deepEqual(exceeded, []);
  account.charge(50);
  assert.deepEqual(exceeded, [150]);
  account.charge(-10);
  assert.deepEqual(exceeded, [150]);
  assert.equal(budget.usedBytes, 140);
});

test("MemoryAccount charges in-flight output once, however often the socket blocks", () => {
  const { budget, account } = make(1_000);
  account.chargeOutput(300);
  account.chargeOutput(500);
  assert.equal(budget.usedBytes, 500);
  account.returnOutput();
  assert.equal(budget.usedBytes, 0);
  account.chargeOutput(200);
  assert.equal(budget.usedBytes, 200);
});

test("MemoryAccount tracks buffered input as it grows and shrinks", () => {
  const { budget, account, exceeded } = make(100);
  account.setInput(80);
  account.setInput(30);
  assert.equal(budget.usedBytes, 30);
  account.setInput(101);
  assert.deepEqual(exceeded, [101]);
  account.close(0);
  assert.equal(budget.usedBytes, 0);
});

test("MemoryAccount releases everything on close, without affecting other connections", () => {
  const { budget, account } = make(10_000);
  budget.usedBytes = 7;
  account.charge(1_000);
  account.chargeOutput(500);
  account.close(1_000);
  assert.equal(budget.usedBytes, 7);
  account.returnOutput();
  assert.equal(budget.usedBytes, 7, "output flushed after close is not released again");
  assert.throws(() => account.close(8), /released twice/);
});

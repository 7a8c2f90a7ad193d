import assert from "node:assert/strict";
import { test } from "node:test";
import { RequestError } from "@kvorum/proto";
import { LinearizableReads } from "./linearizable-reads.ts";

function reads() {
  const loop = {
    appliedIndex: 5,
    committedIndex: 5,
    hasStopped: false,
    term: 3,
    scheduled: 0,
    changesCount: 0,
    hasCommittedInTerm: true,
    schedule: () => void loop.scheduled++,
  };
  const leadership = { isLeader: true, isOnlyVoter: true };
  const readers: ((error: RequestError | null) => void)[] = [];
  const part = new LinearizableReads({
    loop,
    leadership,
    readIndexes: { add: (reader) => void readers.push(reader) },
    clock: { monotonicMs: () => 0, wallMs: () => 0 },
  });
  return { part, loop, leadership, readers };
}

test("only a sole voter that is leader and has applied everything can serve reads immediately", () => {
  for (const [name, change] of [
    ["leadership", { isLeader: false }],
    ["leadership", { isOnlyVoter: false }],
    ["loop", { committedIndex: 6 }],
    ["loop", { hasCommittedInTerm: false }],
    ["loop", { hasStopped: true }],
  ] as const) {
    const site = reads();
    const { part } = site;
    const object = site[name];
    const before = { ...object };
    Object.assign(object, change);
    assert.equal(part.canReadNow, false, JSON.stringify(change));
    Object.assign(object, before);
    assert.equal(part.canReadNow, true);
  }
});

test("a sole voter serves reads while entries are being applied, unless its term or membership changed", () => {
  for (const [change, canRead] of [
    [{}, true],
    [{ term: 4 }, false],
    [{ changesCount: 1 }, false],
  ] as const) {
    const { part, loop } = reads();
    assert.equal(part.canReadNow, true);
    Object.assign(loop, { committedIndex: 6 }, change);
    assert.equal(part.canReadNow, canRead, JSON.stringify(change));
  }
});

test("afterReadIndex() waits for a read index round, or fails immediately if the loop has stopped", () => {
  const { part, loop, readers } = reads();
  const errors: (string | null)[] = [];
  part.afterReadIndex((error) => errors.push(error?.code ?? null));
  assert.deepEqual([readers.length, loop.scheduled, errors.length], [1, 1, 0]);
  readers[0]!(null);
  loop.hasStopped = true;
  part.afterReadIndex((error) => errors.push(error?.code ?? null));
  assert.deepEqual(errors, [null, "Stopped"]);
});

test("whileLeading() calls back only if the member stayed leader throughout", () => {
  for (const [error, isLeader, term, isConfirmed] of [
    [null, true, 3, true],
    [new RequestError("Timeout"), true, 3, false],
    [null, false, 3, false],
    [null, true, 4, false],
  ] as const) {
    const { part, loop, leadership, readers } = reads();
    let confirmed = 0;
    part.whileLeading(() => void confirmed++);
    leadership.isLeader = isLeader;
    loop.term = term;
    readers[0]!(error);
    assert.equal(confirmed, isConfirmed ? 1 : 0);
  }
});

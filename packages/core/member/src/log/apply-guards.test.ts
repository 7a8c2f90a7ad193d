/** The conditions under which ApplyQueue applies an entry. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { Scheduler } from "@kvorum/base";
import { FakeTime } from "@kvorum/base/testing";
import { raftpb } from "@kvorum/proto";
import type { WatchHub } from "@kvorum/store";
import { EMPTY_OUTCOME } from "../testing/loop-fixture.ts";
import { ApplyQueue } from "./apply-queue.ts";

/** Commits entry 1, a membership change that another member proposed. */
function commitChange({ storedIndex = 1, admit = (): boolean => true }): ApplyQueue {
  const time = new FakeTime();
  const outcome = { ...EMPTY_OUTCOME, requestId: 9n, confChange: raftpb.createConfChange() };
  const queue = new ApplyQueue({
    store: {
      startApply: () => outcome,
      resumeApply: () => outcome,
      setConfState: () => {},
      watchHub: { hold: () => {}, release: () => {} } as WatchHub,
    },
    node: { storedIndex, step: () => null, applyConfChange: () => raftpb.createConfState() },
    proposals: { take: () => null },
    clock: time,
    scheduler: new Scheduler({ clock: time, timers: time }),
    appliedIndex: 0,
    run: (slice) => slice(),
  });
  queue.attach({ admit, applied: () => {}, batchApplied: () => {} });
  queue.add({ ...raftpb.createMessage(), entries: [{ ...raftpb.createEntry(), Index: 1 }] });
  return queue;
}

test("a membership change takes effect only if its entry is durable", () => {
  assert.equal(commitChange({ storedIndex: 1 }).changesCount, 1);
  assert.throws(() => commitChange({ storedIndex: 0 }), /before its sync/);
});

test("an entry that is not admitted delays whenEmpty() until resume()", () => {
  let isAdmitted = false;
  const queue = commitChange({ admit: () => isAdmitted });
  const seen: number[] = [];
  queue.whenEmpty(() => seen.push(queue.appliedIndex));
  assert.deepEqual([queue.appliedIndex, seen], [0, []]);
  isAdmitted = true;
  queue.resume();
  queue.whenEmpty(() => seen.push(queue.appliedIndex));
  assert.deepEqual(seen, [1, 1]);
});

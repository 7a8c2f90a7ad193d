import assert from "node:assert/strict";
import { test } from "node:test";
import { Scheduler } from "@kvorum/base";
import { FakeTime } from "@kvorum/base/testing";
import { raftpb } from "@kvorum/proto";
import type { ApplyOutcome, WatchHub } from "@kvorum/store";
import { EMPTY_OUTCOME } from "../testing/loop-fixture.ts";
import { ApplyQueue } from "./apply-queue.ts";

/**
 * Creates a queue whose entries take one step to apply, or as many as `stepsOf` specifies. Each
 * entry's request ID is its index.
 */
function make(
  options: {
    stepsOf?: ReadonlyMap<number, number>;
    appliedIndex?: number;
    releasesAt?: number;
  } = {},
) {
  const log: string[] = [];
  const time = new FakeTime();
  let begun = { index: 0, stepsLeft: 0 };
  const step = (shouldYield: () => boolean): ApplyOutcome | null => {
    while (--begun.stepsLeft > 0) if (shouldYield()) return null;
    return {
      ...EMPTY_OUTCOME,
      requestId: BigInt(begun.index),
      confChange: begun.index === 100 ? raftpb.createConfChange() : null,
    };
  };
  const queue = new ApplyQueue({
    store: {
      startApply: ({ index }, _context, shouldYield) => {
        begun = { index, stepsLeft: options.stepsOf?.get(index) ?? 1 };
        return step(shouldYield);
      },
      resumeApply: step,
      setConfState: ({ voters }) => void log.push(`voters ${voters}`),
      watchHub: {
        hold: () => void log.push("hold"),
        get shouldRelease() {
          return log.at(-1) === `settled ${options.releasesAt}`;
        },
        release: () => void log.push("release"),
      } as WatchHub,
    },
    node: {
      storedIndex: Number.POSITIVE_INFINITY,
      step: ({ index }) => {
        log.push(`raft hears of ${index}`);
        return null;
      },
      applyConfChange: () => ({ ...raftpb.createConfState(), voters: [1n] }),
    },
    proposals: {
      take: (id) => ({
        settled: () => void log.push(`settled ${id}`),
        failed: () => assert.fail("every entry is applied"),
      }),
    },
    clock: time,
    scheduler: new Scheduler({ clock: time, timers: time }, 0),
    appliedIndex: options.appliedIndex ?? 4,
    run: (turn) => {
      log.push("turn");
      turn();
    },
  });
  queue.attach({
    applied: (_outcome, { Index }) => void log.push(`applied ${Index}`),
    admit: () => true,
    batchApplied: () => {},
  });
  const taken = (): string[] => log.splice(0);
  return { queue, time, taken };
}

function committed(...indexes: number[]): raftpb.Message {
  return {
    ...raftpb.createMessage(),
    entries: indexes.map((Index) => ({ ...raftpb.createEntry(), Index })),
    responses: [{ ...raftpb.createMessage(), index: indexes.at(-1)! }],
  };
}

const range = (from: number, to: number): number[] =>
  Array.from({ length: to - from + 1 }, (_, i) => from + i);

test("entries are applied in order, then their waiters are settled, then raft is notified", () => {
  const { queue, taken } = make();
  queue.add(committed(5, 6));
  assert.deepEqual(taken(), [
    "hold",
    "applied 5",
    "settled 5",
    "applied 6",
    "settled 6",
    "raft hears of 6",
    "release",
  ]);
  assert.deepEqual([queue.appliedIndex, queue.settledIndex], [6, 6]);
});

test("a slice ends when the watch hub holds too many responses", () => {
  const { queue, taken } = make({ releasesAt: 5 });
  queue.add(committed(5, 6));
  const steps = taken().filter((line) => /^(applied|release)/.test(line));
  assert.deepEqual(steps, ["applied 5", "release", "applied 6", "release"]);
});

test("a conf change is applied to raft and its result is stored before its waiter is notified", () => {
  const { queue, taken } = make({ appliedIndex: 99 });
  queue.add(committed(100));
  assert.deepEqual(taken().slice(1, 4), ["voters 1", "applied 100", "settled 100"]);
  assert.equal(queue.changesCount, 1);
});

test("after startup, entries beyond one slice are applied in later event-loop iterations", () => {
  const { queue, time, taken } = make();
  queue.endFirstRun();
  queue.add(committed(...range(5, 14)));
  queue.add(committed(15));
  assert.ok(!queue.isEmpty);
  const { appliedIndex } = queue;
  assert.ok(appliedIndex > 4 && appliedIndex < 14, "some entries are applied, but not all");
  assert.equal(queue.settledIndex, 4, "raft still needs the entries");
  assert.equal(taken().at(-1), "release", "watchers receive the events so far");
  let emptied = 0;
  queue.whenEmpty(() => emptied++);
  assert.equal(emptied, 0);
  time.advance(0);
  const rest = taken();
  assert.equal(rest[0], "turn");
  assert.ok(rest.indexOf("raft hears of 14") < rest.indexOf("applied 15"));
  assert.deepEqual([queue.settledIndex, queue.isEmpty, emptied], [15, true, 1]);
});

test("a long entry resumes in later event-loop iterations, and no entry overtakes it", () => {
  const { queue, time, taken } = make({ stepsOf: new Map([[5, 3]]) });
  queue.endFirstRun();
  queue.add(committed(5, 6));
  assert.ok(queue.isInLongEntry);
  assert.deepEqual(taken(), ["hold", "release"]);
  time.advance(0);
  assert.ok(!queue.isInLongEntry);
  assert.deepEqual(
    taken().filter((line) => line.startsWith("applied")),
    ["applied 5", "applied 6"],
  );
});

test("during startup, all entries are applied without yielding", () => {
  const { queue, taken } = make({ stepsOf: new Map([[7, 5]]) });
  queue.add(committed(...range(5, 50)));
  assert.equal(queue.settledIndex, 50);
  assert.ok(!taken().includes("turn"));
});

test("after stop() nothing more is applied", () => {
  const { queue, time } = make();
  queue.endFirstRun();
  queue.add(committed(...range(5, 30)));
  const { appliedIndex } = queue;
  queue.stop();
  time.advance(1000);
  assert.equal(queue.appliedIndex, appliedIndex);
});

test("a skipped or repeated index fails an assertion before the entry is applied", () => {
  for (const index of [4, 6]) {
    const { queue, taken } = make();
    assert.throws(() => queue.add(committed(index)), /not consecutive/);
    assert.deepEqual(taken(), ["hold"]);
  }
});

test("continueFrom() requires an empty queue and a newer index", () => {
  const { queue } = make({ stepsOf: new Map([[11, 3]]) });
  assert.throws(() => queue.continueFrom(4), /not newer/);
  queue.continueFrom(10);
  queue.endFirstRun();
  queue.add(committed(11));
  assert.throws(() => queue.continueFrom(20), /waiting to be applied/);
});

import assert from "node:assert/strict";
import { test } from "node:test";
import { FakeTime } from "@kvorum/base/testing";
import type { AutoCompactionPolicy } from "../common/member-options.ts";
import { AutoCompaction } from "./auto-compaction.ts";

const HOUR_MS = 3_600_000;

interface Compaction {
  readonly atMs: number;
  readonly revision: number;
}

/**
 * Runs a policy on every member of a cluster that advances one revision per second, on a fake
 * clock.
 * @param options.leader - returns the leader at the given time, or null if none of these members
 *   leads.
 * @param options.isLost - whether a compaction proposed at the given time is dropped.
 */
function simulate(
  policy: AutoCompactionPolicy,
  forMs: number,
  options: {
    readonly leader?: (nowMs: number) => number | null;
    readonly isLost?: (nowMs: number) => boolean;
    readonly revisionAt?: (nowMs: number) => number;
  } = {},
): Compaction[] {
  const { leader = () => 0, isLost = () => false } = options;
  const { revisionAt = (nowMs) => Math.floor(nowMs / 1000) } = options;
  const time = new FakeTime();
  const compactions: Compaction[] = [];
  let compactRevision = -1;
  const members = [0, 1, 2].map(
    (id) =>
      new AutoCompaction({
        policy,
        clock: time,
        timers: time,
        isLeader: () => leader(time.monotonicMs()) === id,
        revision: () => revisionAt(time.monotonicMs()),
        compactRevision: () => compactRevision,
        compact: (revision) => {
          const atMs = time.monotonicMs();
          compactions.push({ atMs, revision });
          if (!isLost(atMs)) compactRevision = Math.max(compactRevision, revision);
        },
      }),
  );
  for (const member of members) member.start();
  time.advance(forMs);
  for (const member of members) member.stop();
  assert.equal(time.waitingCount, 0);
  return compactions;
}

test("periodic compaction retains at least its window and runs once per interval", () => {
  const windowMs = 600_000;
  const compactions = simulate({ mode: "periodic", windowMs }, 2 * HOUR_MS);
  assert.ok(compactions.length >= 10);
  for (const { atMs, revision } of compactions) {
    assert.ok(atMs - revision * 1000 >= windowMs, `at ${atMs}: ${revision}`);
    assert.ok(atMs - revision * 1000 <= windowMs * 1.2 + 60_000);
  }
});

test("periodic compaction with a window of many hours runs hourly after the first window", () => {
  const windowMs = 5 * HOUR_MS;
  const compactions = simulate({ mode: "periodic", windowMs }, 10 * HOUR_MS);
  assert.ok(compactions[0]!.atMs >= windowMs);
  assert.ok(compactions.length >= 4 && compactions.length <= 6);
});

test("periodic compaction still runs if the leader changes more often than once per window", () => {
  const windowMs = 10 * HOUR_MS;
  const leader = (nowMs: number): number => Math.floor(nowMs / (8 * HOUR_MS)) % 3;
  const compactions = simulate({ mode: "periodic", windowMs }, 100 * HOUR_MS, { leader });
  assert.ok(compactions.length >= 80, `${compactions.length}`);
  for (const { atMs, revision } of compactions) {
    assert.ok(atMs - revision * 1000 >= windowMs, `at ${atMs}: ${revision}`);
  }
});

test("a dropped compaction is retried at the next sample, even without new writes", () => {
  const windowMs = 10 * HOUR_MS;
  const compactions = simulate({ mode: "periodic", windowMs }, 20 * HOUR_MS, {
    isLost: (nowMs) => nowMs < 10.3 * HOUR_MS,
    revisionAt: () => 7,
  });
  const hours = compactions.map(({ atMs }) => atMs / HOUR_MS);
  assert.deepEqual(hours, [10.1, 10.2, 10.3]);
});

test("revision compaction retains the configured number of revisions", () => {
  const compactions = simulate({ mode: "revision", keepRevisions: 100 }, 1_800_000);
  assert.deepEqual(
    compactions.map(({ revision }) => revision),
    [200, 500, 800, 1100, 1400, 1700],
  );
});

test("a non-leader does not compact", () => {
  const leader = (): null => null;
  for (const policy of [
    { mode: "periodic", windowMs: 60_000 },
    { mode: "revision", keepRevisions: 1 },
  ] as const) {
    assert.deepEqual(simulate(policy, HOUR_MS, { leader }), []);
  }
});

test("in 60 days, the history and the samples stop growing on a leader and on a follower", () => {
  for (const policy of [
    { mode: "periodic", windowMs: 24 * HOUR_MS },
    { mode: "revision", keepRevisions: 24 * 3600 },
  ] as const) {
    const time = new FakeTime();
    const revision = () => time.monotonicMs() / 1000;
    let compacted = 0;
    const members = [true, false].map(
      (isLeader) =>
        new AutoCompaction({
          policy,
          clock: time,
          timers: time,
          isLeader: () => isLeader,
          revision,
          compactRevision: () => compacted,
          compact: (at) => {
            compacted = at;
          },
        }),
    );
    for (const member of members) member.start();
    for (let day = 1; day <= 60; day++) {
      time.advance(24 * HOUR_MS);
      const keptHours = (revision() - compacted) / 3600;
      assert.ok(keptHours >= 24 && keptHours <= 25, `day ${day}: ${keptHours} hours`);
      for (const { samplesCount } of members)
        assert.ok(samplesCount <= 241, `day ${day}: ${samplesCount} samples`);
      assert.equal(time.waitingCount, members.length);
    }
  }
});

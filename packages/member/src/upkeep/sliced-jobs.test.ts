import assert from "node:assert/strict";
import { test } from "node:test";
import type { Clock, Timers } from "@kvorum/base";
import { SlicedJobs } from "./sliced-jobs.ts";

function fakeTime(): { clock: Clock; timers: Timers; turns: (() => void)[]; now: number } {
  const time = {
    now: 0,
    turns: [] as (() => void)[],
    clock: { monotonicMs: () => time.now++, wallMs: () => 0 },
    timers: {
      after: () => assert.fail("no timer is needed"),
      soon: (callback: () => void) => {
        time.turns.push(callback);
        return { cancel: () => time.turns.splice(time.turns.indexOf(callback), 1) };
      },
    },
  };
  return time;
}

const unexpected = (value: unknown): never => assert.fail(String(value));

function* count(log: string[], name: string, steps: number): Generator<void, string> {
  for (let i = 0; i < steps; i++) {
    log.push(`${name}${i}`);
    yield;
  }
  return name;
}

test("run() finishes a short job at once", () => {
  const { clock, timers, turns } = fakeTime();
  const results: string[] = [];
  new SlicedJobs({ clock, timers, sliceMs: 4 }).run(
    count([], "a", 2),
    (r) => results.push(r),
    unexpected,
  );
  assert.deepEqual(results, ["a"]);
  assert.equal(turns.length, 0);
});

test("run() lets long jobs take turns and settles each once", () => {
  const time = fakeTime();
  const log: string[] = [];
  const results: string[] = [];
  const jobs = new SlicedJobs({ ...time, sliceMs: 4 });
  jobs.run(count(log, "a", 20), (r) => results.push(r), unexpected);
  jobs.run(count(log, "b", 20), (r) => results.push(r), unexpected);
  while (time.turns.length > 0) time.turns.shift()!();
  assert.deepEqual(results, ["a", "b"]);
  assert.equal(log.length, 40);
  assert.ok(log.indexOf("b0") < log.indexOf("a19"));
});

test("run() lets jobs that come together share the time of one turn", () => {
  const time = fakeTime();
  const log: string[] = [];
  const results: string[] = [];
  const jobs = new SlicedJobs({ ...time, sliceMs: 4 });
  const names = ["a", "b", "c", "d", "e"];
  const ended = (name: string): void => {
    // A job's end is a step too, and may be the only one of its turn.
    log.push(name);
    results.push(name);
  };
  for (const name of names) jobs.run(count(log, name, 50), ended, unexpected);
  assert.equal(log.at(-1)?.[0], "a", "the others wait for their turns");
  while (time.turns.length > 0) {
    const before = log.length;
    time.turns.shift()!();
    assert.equal(new Set(log.slice(before).map((step) => step[0])).size, 1);
  }
  assert.deepEqual(results, names);
  jobs.run(count(log, "f", 1), (r) => results.push(r), unexpected);
  assert.equal(results.at(-1), "f", "nobody is before it");
});

test("short jobs that wait because many came together share their turns", () => {
  const time = fakeTime();
  let now = 0;
  const clock = { monotonicMs: () => now, wallMs: () => 0 };
  const jobs = new SlicedJobs({ clock, timers: time.timers, sliceMs: 4 });
  let done = 0;
  // biome-ignore lint/correctness/useYield: it is over before its first pause
  function* short(): Generator<void, void> {
    now += 0.01;
  }
  for (let i = 0; i < 2000; i++) jobs.run(short(), () => done++, unexpected);
  let turns = 0;
  for (; time.turns.length > 0; turns++) {
    const startMs = now;
    time.turns.shift()!();
    assert.ok(now - startMs < 5, `a turn of ${now - startMs} ms`);
  }
  assert.equal(done, 2000);
  assert.ok(turns < 10, `${turns} turns`);
});

test("run() returns what ends the job without a word", () => {
  const time = fakeTime();
  const log: string[] = [];
  const results: string[] = [];
  const jobs = new SlicedJobs({ ...time, sliceMs: 4 });
  const cancel = jobs.run(count(log, "a", 50), unexpected, unexpected);
  jobs.run(count([], "b", 50), (r) => results.push(r), unexpected);
  const stepsCount = log.length;
  cancel();
  cancel();
  while (time.turns.length > 0) time.turns.shift()!();
  assert.equal(log.length, stepsCount);
  assert.deepEqual(results, ["b"]);
});

test("close() fails what is still running, and what comes after", () => {
  const time = fakeTime();
  const failures: unknown[] = [];
  const jobs = new SlicedJobs({ ...time, sliceMs: 4 });
  jobs.run(count([], "a", 50), unexpected, (error) => failures.push(error));
  jobs.close();
  jobs.run(count([], "b", 1), unexpected, (error) => failures.push(error));
  assert.equal(failures.length, 2);
  assert.equal(time.turns.length, 0);
});

test("run() reports what a job throws", () => {
  const failures: unknown[] = [];
  // biome-ignore lint/correctness/useYield: a job that fails before its first pause
  function* broken(): Generator<void, never> {
    throw new Error("broken");
  }
  new SlicedJobs(fakeTime()).run(broken(), unexpected, (error) => failures.push(error));
  assert.match(String(failures[0]), /broken/);
});

test("a turn of a job is as long as the others had the loop, within bounds", () => {
  const { timers, turns } = fakeTime();
  let nowMs = 0;
  function* endless(): Generator<void, never> {
    for (;;) {
      nowMs += 1 / 8;
      yield;
    }
  }
  const clock = { monotonicMs: () => nowMs, wallMs: () => 0 };
  new SlicedJobs({ clock, timers }).run(endless(), unexpected, unexpected);
  const turnAfter = (othersMs: number): number => {
    nowMs += othersMs;
    const startMs = nowMs;
    turns.shift()!();
    return nowMs - startMs;
  };
  assert.deepEqual([0, 0.5, 20, 0].map(turnAfter), [1 / 8, 0.5, 1, 1 / 8]);
});

import assert from "node:assert/strict";
import { test } from "node:test";
import { Scheduler } from "@kvorum/base";
import { ManualLoop } from "@kvorum/base/testing";
import { RequestError } from "@kvorum/proto";
import { SlicedJobs } from "./sliced-jobs.ts";

const unexpected = (value: unknown): never => assert.fail(String(value));

function fixture() {
  const loop = new ManualLoop();
  const log: string[] = [];
  const results: string[] = [];
  const failures: unknown[] = [];
  const slices: number[] = [];
  const held = (durationMs: number): void => void slices.push(durationMs);
  const jobs = new SlicedJobs({ scheduler: new Scheduler(loop), clock: loop, held });
  function* count(name: string, steps: number, stepMs: number): Generator<void, string> {
    for (let i = 0; i < steps; i++) {
      log.push(`${name}${i}`);
      loop.nowMs += stepMs;
      yield;
    }
    return name;
  }
  const start = (
    name: string,
    steps: number,
    stepMs = 1 / 4,
    isLowPriority = false,
  ): (() => void) =>
    jobs.run(
      count(name, steps, stepMs),
      (result) => results.push(result),
      (error) => failures.push(error),
      { isLowPriority },
    );
  return { loop, jobs, log, results, failures, slices, start };
}

test("run() finishes a short job synchronously and reports its duration", () => {
  const { loop, results, slices, start } = fixture();
  start("a", 2);
  assert.deepEqual(results, ["a"]);
  assert.deepEqual(slices, [0.5]);
  assert.ok(loop.isIdle);
});

test("long jobs run round-robin and each completes once", () => {
  const { loop, log, results, start } = fixture();
  start("a", 20);
  start("b", 20);
  loop.drain();
  assert.deepEqual(results, ["a", "b"]);
  assert.equal(log.length, 40);
  assert.ok(log.indexOf("b0") < log.indexOf("a19"));
});

test("jobs that arrive together share one slice per iteration", () => {
  const { loop, log, results, start } = fixture();
  const names = ["a", "b", "c", "d", "e"];
  for (const name of names) start(name, 50);
  assert.equal(log.at(-1)?.[0], "a", "the other jobs wait");
  assert.ok(loop.drain().every((durationMs) => durationMs <= 1));
  assert.deepEqual(results, names);
  start("f", 1);
  assert.equal(results.at(-1), "f", "no job is ahead of it");
});

test("many queued short jobs share slices", () => {
  const { loop, results, start } = fixture();
  for (let i = 0; i < 2000; i++) start("a", 1, 0.01);
  let iterations = 0;
  for (; !loop.isIdle; iterations++) {
    loop.nowMs += 1;
    assert.ok(loop.iterate() < 1.1);
  }
  assert.equal(results.length, 2000);
  assert.ok(iterations <= 21, `${iterations} iterations for 20 ms of work`);
});

test("a canceled job stops and calls neither callback", () => {
  const { loop, log, results, failures, start } = fixture();
  const cancel = start("a", 50);
  start("b", 50);
  const stepsCount = log.length;
  cancel();
  cancel();
  loop.drain();
  assert.equal(log.filter((step) => step.startsWith("a")).length, stepsCount);
  assert.deepEqual([results, failures], [["b"], []]);
});

test("abortAll() fails waiting jobs, and later jobs run normally", () => {
  const { loop, jobs, results, failures, start } = fixture();
  start("a", 50);
  start("b", 50);
  jobs.abortAll(new RequestError("Stopped"));
  start("c", 50);
  loop.drain();
  assert.deepEqual([results, failures.length], [["c"], 2]);
});

test("close() fails waiting jobs and all later ones", () => {
  const { loop, jobs, log, results, failures, start } = fixture();
  start("a", 50);
  const stepsCount = log.length;
  jobs.close();
  start("b", 1);
  loop.drain();
  assert.deepEqual([results, failures.length, log.length], [[], 2, stepsCount]);
});

test("run() reports an error that a job throws", () => {
  const { jobs, failures } = fixture();
  // biome-ignore lint/correctness/useYield: the job fails before its first yield point
  function* broken(): Generator<void, never> {
    throw new Error("broken");
  }
  jobs.run(broken(), unexpected, (error) => failures.push(error));
  assert.match(String(failures[0]), /broken/);
});

test("a low-priority job advances slowly while another job runs, and normally afterwards", () => {
  const { loop, log, results, start } = fixture();
  start("a", 100, 1, true);
  start("b", 100, 1);
  loop.drain();
  assert.deepEqual(results, ["b", "a"]);
  const concurrentCount = log.indexOf("b99") - 99;
  assert.ok(concurrentCount > 3 && concurrentCount < 10, `${concurrentCount} steps`);
});

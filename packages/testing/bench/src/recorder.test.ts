import assert from "node:assert/strict";
import { test } from "node:test";
import { completeCases, Recorder } from "./recorder.ts";

const figures = async (value = 1) => [{ name: "time", value, unit: "ms", better: "less" } as const];
const fail = () => Promise.reject(new Error("broken"));

test("a failed trial skips that server's later rounds, and nothing else", async () => {
  const recorder = new Recorder();
  await recorder.runCases(["a"], async () => {
    await recorder.measure({ case: "a", server: "previous", round: 0 }, fail);
    await recorder.measure({ case: "a", server: "previous", round: 1 }, figures);
    await recorder.measure({ case: "a", server: "kvorum", round: 1 }, figures);
  });
  await recorder.runCases(["b", "c"], fail);
  await recorder.runCases(["d"], () =>
    recorder.measure({ case: "d", server: "kvorum", round: 0 }, () => figures(Number.NaN)),
  );
  const { progress } = recorder;
  assert.deepEqual(
    progress.samples.map((one) => one.server),
    ["kvorum"],
  );
  assert.deepEqual(
    progress.failures.map((one) => one.case),
    ["a", "b", "c", "d"],
  );
  assert.deepEqual(completeCases(progress), []);
  assert.deepEqual(completeCases(progress, "previous"), ["a"]);
});

test("running a case again replaces its samples and failures", async () => {
  const recorder = new Recorder();
  const run = (name: string, work: typeof figures) =>
    recorder.runCases([name], () => recorder.measure({ case: name, server: "s", round: 0 }, work));
  await run("a", fail);
  await run("b", () => figures(1));
  await run("a", () => figures(2));
  await run("a", () => figures(3));
  assert.deepEqual(
    recorder.progress.samples.map((one) => one.figures[0]!.value),
    [1, 3],
  );
  assert.deepEqual(completeCases(recorder.progress), ["b", "a"]);
});

test("cases fail without running after the time limit", async () => {
  const recorder = new Recorder({ isOverdue: () => true });
  await recorder.runCases(["a"], fail);
  assert.match(recorder.progress.failures[0]!.message, /time limit/);
});

import assert from "node:assert/strict";
import { test } from "node:test";
import { RequestError } from "@kvorum/proto";
import type { Store } from "@kvorum/store";
import { IndexCheckpoints } from "./index-checkpoints.ts";
import type { SlicedJobs } from "./sliced-jobs.ts";

function checkpoints(state: { revision: number; checkpointRevision: number; keysCount: number }) {
  const ends: { done: () => void; fail: (error: unknown) => void }[] = [];
  const jobs = {
    run: (_job: unknown, done: () => void, fail: (error: unknown) => void) =>
      void ends.push({ done, fail }),
  } as unknown as SlicedJobs;
  const store = { ...state, writeIndexCheckpoint: () => null } as unknown as Store;
  const failures: unknown[] = [];
  const part = new IndexCheckpoints({ store, jobs, failed: (error) => failures.push(error) });
  return { part, ends, failures, store: store as { revision: number } };
}

test("check() writes a checkpoint after max(one million, twice the key count) revisions", () => {
  for (const [keysCount, revisions, isDue] of [
    [10, 999_999, false],
    [10, 1_000_000, true],
    [600_000, 1_199_999, false],
    [600_000, 1_200_000, true],
  ] as const) {
    const revision = 5 + revisions;
    const { part, ends } = checkpoints({ keysCount, checkpointRevision: 5, revision });
    part.check();
    assert.equal(ends.length, isDue ? 1 : 0, `${revisions} revisions, ${keysCount} keys`);
  }
});

test("check() does not start a second checkpoint while one is being written", () => {
  const { part, ends } = checkpoints({ keysCount: 1, checkpointRevision: 0, revision: 2_000_000 });
  part.check();
  part.check();
  assert.equal(ends.length, 1);
  ends[0]!.done();
  part.check();
  assert.equal(ends.length, 2);
});

test("refresh() writes and awaits a checkpoint only if the last one is stale", async () => {
  const fresh = checkpoints({ keysCount: 1, checkpointRevision: 7, revision: 7 });
  await fresh.part.refresh();
  assert.equal(fresh.ends.length, 0);

  const old = checkpoints({ keysCount: 1, checkpointRevision: 6, revision: 7 });
  let isDone = false;
  const refreshed = old.part.refresh().then(() => {
    isDone = true;
  });
  // A checkpoint is already in progress, so a second refresh() returns without waiting.
  await old.part.refresh();
  assert.equal(isDone, false);
  assert.equal(old.ends.length, 1);
  old.ends[0]!.done();
  await refreshed;
});

test("a checkpoint interrupted by shutdown is not a failure, but any other error is", async () => {
  const { part, ends, failures } = checkpoints({
    keysCount: 1,
    checkpointRevision: 1,
    revision: 2,
  });
  const stopped = part.refresh();
  ends[0]!.fail(new RequestError("Stopped"));
  await stopped;
  assert.deepEqual(failures, []);
  const broken = part.refresh();
  const error = new TypeError("bug");
  ends[1]!.fail(error);
  await broken;
  assert.deepEqual(failures, [error]);
});

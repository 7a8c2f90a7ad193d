import assert from "node:assert/strict";
import { test } from "node:test";
import { RequestError } from "@kvorum/proto";
import { FileJobs } from "./file-jobs.ts";

const isStopped = (error: unknown): boolean =>
  error instanceof RequestError && error.code === "Stopped";

test("ended() waits for aborted jobs to finish, and no job starts after stop()", async () => {
  const jobs = new FileJobs();
  const log: string[] = [];
  let resume = (): void => {};
  const work = jobs.run(async (signal) => {
    await new Promise<void>((resolve) => {
      resume = resolve;
    });
    log.push("work has ended");
    signal.throwIfAborted();
  });
  const failed = assert.rejects(work, isStopped);
  jobs.stop();
  const ended = jobs.ended().then(() => log.push("ended"));
  await assert.rejects(
    jobs.run(() => assert.fail("it ran")),
    isStopped,
  );
  assert.deepEqual(log, []);
  resume();
  await Promise.all([failed, ended]);
  assert.deepEqual(log, ["work has ended", "ended"]);
});

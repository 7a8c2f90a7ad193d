import assert from "node:assert/strict";
import { test } from "node:test";
import { RequestError } from "@kvorum/proto";
import { StorageError } from "@kvorum/storage";
import { defragmentAtBootstrap } from "./bootstrap-defragmentation.ts";

async function warningsAfter(error: Error): Promise<string[]> {
  const warnings: string[] = [];
  const replica = {
    disk: { backend: { sizeBytes: 2 ** 21, sizeInUseBytes: 0 } },
    maintenance: { defragment: () => Promise.reject(error) },
  };
  const logger = { warn: (message: string) => warnings.push(message) };
  await defragmentAtBootstrap({ replica } as never, {
    thresholdMegabytes: 1,
    logger: logger as never,
  });
  return warnings;
}

test("a failed defragmentation does not stop the startup, but a bug does", async () => {
  const failed = new StorageError("defragmentation-failed", { action: "defragment", path: "db" });
  for (const error of [new RequestError("NoSpace"), failed]) {
    assert.deepEqual(await warningsAfter(error), ["starting without defragmentation"]);
  }
  await assert.rejects(warningsAfter(new TypeError("bug")), TypeError);
});

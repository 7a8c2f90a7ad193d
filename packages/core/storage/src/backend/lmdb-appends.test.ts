import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { FakeTime } from "@kvorum/base/testing";
import { LmdbBackend } from "./lmdb-backend.ts";

function opened(context: TestContext) {
  const directory = mkdtempSync(join(tmpdir(), "kvorum-appends-"));
  const backend = LmdbBackend.open({
    directory,
    timers: new FakeTime(),
    onFailure: assert.ifError,
  });
  context.after(async () => {
    await backend.close();
    rmSync(directory, { recursive: true });
  });
  const commit = async (mains: readonly number[], value: Uint8Array): Promise<void> => {
    for (const main of mains) backend.putRevision(main, 0, false, value);
    assert.equal(await new Promise((resolve) => backend.flush(resolve)), null);
  };
  return { backend, commit };
}

test("revisions appended in order fill their pages", async (context) => {
  const { backend, commit } = opened(context);
  const record = new Uint8Array(1250);
  for (let first = 1; first <= 2000; first += 200) {
    await commit(
      Array.from({ length: 200 }, (_, i) => first + i),
      record,
    );
  }
  assert.ok(backend.sizeInUseBytes < 1.2 * 2000 * record.length, String(backend.sizeInUseBytes));
});

test("an out-of-order revision is still stored", async (context) => {
  const { backend, commit } = opened(context);
  await commit([10, 20], Buffer.alloc(1000, 1));
  await commit([20, 30], Buffer.alloc(1000, 2));
  await commit([5, 25, 40], Buffer.alloc(1000, 3));
  await commit([50, 45], Buffer.alloc(1000, 4));
  const stored = [5, 10, 20, 25, 30, 40, 45, 50].map((main) => backend.getRevision(main, 0)?.[0]);
  assert.deepEqual(stored, [3, 1, 2, 3, 2, 3, 4, 4]);
});

import assert from "node:assert/strict";
import { mkdtemp, open, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Readable } from "node:stream";
import { test } from "node:test";
import { writeInSteps } from "./stepped-write.ts";

test("writeInSteps() syncs after each MiB", async (t) => {
  const directory = await mkdtemp(join(tmpdir(), "kvorum-steps-"));
  t.after(() => rm(directory, { recursive: true }));
  const path = join(directory, "file");
  const handle = await open(path, "w");
  await handle.close();
  const datasync = t.mock.method(Object.getPrototypeOf(handle), "datasync", async () => {});
  const chunks = [512, 512, 2100].map((kib, i) => Buffer.alloc(kib << 10, i));
  await writeInSteps(path, Readable.from(chunks));
  assert.equal(datasync.mock.callCount(), 3);
  assert.ok((await readFile(path)).equals(Buffer.concat(chunks)));
});

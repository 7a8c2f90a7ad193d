import assert from "node:assert/strict";
import { test } from "node:test";
import type { FileSystem } from "../file-system.ts";
import { WAL_FILL_SLICE_BYTES } from "../limits.ts";
import { SegmentPreparer } from "./segment-preparer.ts";

test("each slice is synced before the next one, so that no sync delays the log for long", () => {
  const calls: string[] = [];
  const file = {
    lock() {},
    write() {},
    writeAsync(_offset: number, _bytes: Uint8Array, done: (error: null) => void) {
      calls.push("slice");
      done(null);
    },
    syncAsync(done: (error: null) => void) {
      calls.push("sync");
      done(null);
    },
  };
  const fileSystem = { remove() {}, open: () => file } as unknown as FileSystem;
  const preparer = new SegmentPreparer({ fileSystem, directory: "wal" });
  const roomBytes = 3 * WAL_FILL_SLICE_BYTES;
  preparer.advance({ allowedBytes: roomBytes, roomBytes });
  assert.equal(calls.join(" "), "slice sync slice sync slice sync");
  assert.equal(preparer.take(), file);
});

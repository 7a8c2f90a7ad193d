import assert from "node:assert/strict";
import { test } from "node:test";
import { type FileSystem, POSIX_RULES as rules, WINDOWS_RULES } from "../file-system.ts";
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
  const fileSystem = { rules, remove() {}, open: () => file } as unknown as FileSystem;
  const preparer = new SegmentPreparer({ fileSystem, directory: "wal" });
  const roomBytes = 3 * WAL_FILL_SLICE_BYTES;
  preparer.advance({ allowedBytes: roomBytes, roomBytes });
  assert.equal(calls.join(" "), "slice sync slice sync slice sync");
  assert.equal(preparer.take(), file);
});

test("if writes wait for the disk, the rest of a slice is written asynchronously", () => {
  const lengths = { blocking: 0, asynchronous: 0 };
  const file = {
    lock() {},
    write(_offset: number, _bytes: Uint8Array, length: number) {
      lengths.blocking += length;
    },
    writeAsync(_offset: number, bytes: Uint8Array) {
      lengths.asynchronous += bytes.length;
    },
  };
  const monotonicMs = (): number => lengths.blocking;
  const fileSystem = { rules, remove() {}, open: () => file, monotonicMs } as unknown as FileSystem;
  const roomBytes = WAL_FILL_SLICE_BYTES;
  const preparer = new SegmentPreparer({ fileSystem, directory: "wal" });
  preparer.advance({ allowedBytes: roomBytes, roomBytes });
  assert.deepEqual(lengths, { blocking: 4096, asynchronous: roomBytes - 4096 });
});

test("nothing is preallocated if open files cannot be moved", (t) => {
  const open = t.mock.fn();
  const fileSystem = { rules: WINDOWS_RULES, remove() {}, open } as unknown as FileSystem;
  const preparer = new SegmentPreparer({ fileSystem, directory: "wal" });
  preparer.advance({ allowedBytes: WAL_FILL_SLICE_BYTES, roomBytes: WAL_FILL_SLICE_BYTES });
  assert.equal(open.mock.callCount(), 0);
});

import assert from "node:assert/strict";
import { test } from "node:test";
import { StorageError } from "./errors.ts";
import { MemoryFileSystem } from "./memory-file-system.ts";

const text = (bytes: Uint8Array) => new TextDecoder().decode(bytes);
const bytes = (value: string) => new TextEncoder().encode(value);

function failsWith(code: string, action: () => unknown): void {
  assert.throws(action, (error) => error instanceof StorageError && error.code === code);
}

test("files keep written data and read unwritten ranges as zeros", () => {
  const files = new MemoryFileSystem();
  files.makeDirectory("/data/member");
  const file = files.open("/data/member/log", "create");
  file.truncate(1_000_000_000);
  file.write(4, bytes("hello"));
  assert.deepEqual(file.read(0, 6), new Uint8Array([0, 0, 0, 0, 104, 101]));
  assert.equal(file.read(999_999_999, 10).length, 1);
  file.truncate(6);
  file.truncate(9);
  assert.equal(text(file.read(0, 100)), "\0\0\0\0he\0\0\0");
  assert.equal(text(files.open("/data/member/log", "read").read(4, 2)), "he");
});

test("paths can be listed, renamed with their children, and removed", () => {
  const files = new MemoryFileSystem();
  files.makeDirectory("/a/b");
  files.open("/a/b/one", "create").write(0, bytes("1"));
  files.open("/a/two", "create");
  assert.deepEqual(files.list("/a"), ["b", "two"]);
  files.rename({ from: "/a/b", to: "/a/c" });
  assert.equal(text(files.open("/a/c/one", "read").read(0, 1)), "1");
  assert.equal(files.status("/a/b"), null);
  failsWith("write-failed", () => files.rename({ from: "/a/two", to: "/a/c" }));
  files.removeTree("/a/c");
  files.remove("/a/two");
  files.remove("/a/two");
  assert.deepEqual(files.list("/a"), []);
});

test("invalid operations fail with the same errors as on a real disk", () => {
  const files = new MemoryFileSystem();
  failsWith("not-found", () => files.open("/x", "read"));
  failsWith("not-found", () => files.open("/nowhere/x", "create"));
  files.open("/x", "create");
  failsWith("exists", () => files.open("/x", "create"));
  failsWith("unusable", () => files.makeDirectory("/x/y"));
  failsWith("not-found", () => files.list("/y"));
});

test("only one open file holds the lock, until it is closed", () => {
  const files = new MemoryFileSystem();
  const first = files.open("/lock", "create");
  const second = files.open("/lock", "write");
  assert.equal(first.lock(), true);
  assert.equal(second.lock(), false);
  first.close();
  assert.equal(second.lock(), true);
});

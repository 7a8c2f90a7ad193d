import assert from "node:assert/strict";
import { test } from "node:test";
import { crc32 } from "node:zlib";
import { OldSnapshot, SnapshotError } from "./old-snapshot.ts";

const NEVER = "0001-01-01T00:00:00Z";
const key = (Value: string, ExpireTime = NEVER): object => ({ Value, ExpireTime, Children: null });
const directory = (Children: object): object => ({ Value: "", ExpireTime: NEVER, Children });

const TREE = JSON.stringify({
  Root: directory({
    foo: directory({ b: key("<2>"), a: key("größe"), _own: key("hidden") }),
    _space: directory({ x: key("3", "2030-01-01T00:00:00.123456789Z") }),
    empty: directory({}),
  }),
  CurrentIndex: 42,
});

const bytes = (text: string): Uint8Array => Buffer.from(text);
const walked = (snapshot: OldSnapshot, path: string): string[] =>
  [...snapshot.walk(path)].map((node) =>
    node.kind === "directory" ? node.path : `${node.path}=${node.value}`,
  );

test("OldSnapshot yields keys in order, and hidden keys only on request", () => {
  const snapshot = new OldSnapshot(bytes(TREE));
  assert.equal(snapshot.index, 42);
  assert.deepEqual(walked(snapshot, "/"), ["/", "/empty", "/foo", "/foo/a=größe", "/foo/b=<2>"]);
  assert.deepEqual(walked(snapshot, "_space/"), ["/_space", "/_space/x=3"]);
  const [, ending] = snapshot.walk("/_space");
  assert.equal(ending!.kind === "key" && ending!.expirationMs, Date.UTC(2030, 0, 1, 0, 0, 0, 123));
  assert.deepEqual(walked(snapshot, "/foo/_own"), ["/foo/_own=hidden"]);
  assert.equal(snapshot.missingPart("/foo/a"), null);
  assert.equal(snapshot.missingPart("/foo/c/d"), "/foo/c");
  assert.equal(snapshot.missingPart("/constructor"), "/constructor");
});

test("OldSnapshot verifies the checksum of a data directory file and opens it", () => {
  const state = Buffer.from(TREE).toString("base64");
  const content = JSON.stringify({ state, lastIndex: 1, lastTerm: 0, peers: [], path: "" });
  const checksum = crc32(content).toString(16).padStart(8, "0");
  const snapshot = new OldSnapshot(bytes(`${checksum}\n${content}`));
  assert.equal(snapshot.index, 42);
  const changed = bytes(`${checksum}\n${content.replace("lastTerm", "lastterm")}`);
  assert.throws(() => new OldSnapshot(changed), new SnapshotError("bad checksum"));
});

test("OldSnapshot rejects invalid input with a reason", () => {
  for (const text of ["", "{", "null", "[]", "{}", '{"Root":3}', '{"Root":{"Value":"x"}}']) {
    assert.throws(() => new OldSnapshot(bytes(text)), SnapshotError, text);
  }
  const snapshot = new OldSnapshot(bytes(JSON.stringify({ Root: directory({ a: 3 }) })));
  assert.throws(
    () => walked(snapshot, "/"),
    new SnapshotError("/a is neither a key nor a directory"),
  );
});

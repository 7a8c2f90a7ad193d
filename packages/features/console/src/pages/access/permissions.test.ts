import assert from "node:assert/strict";
import { test } from "node:test";
import {
  ALL_KEYS,
  coverageOf,
  keepsWiderAccess,
  kindOf,
  type Span,
  type StoredPermission,
  spanOfKey,
  spanOfPrefix,
  spanOfRange,
} from "./permissions.ts";

const readable = (...spans: Span[]) => spans.map((span) => ({ ...span, read: true, write: false }));

test("the ranges of the v3 API are recognized", () => {
  const ranges = [
    ["a", ""],
    ["a/", "a0"],
    ["a", "c"],
    ["a", "\0"],
    ["\0", "\0"],
    ["", "\0"],
  ] as const;
  assert.deepEqual(
    ranges.map(([key, rangeEnd]) => kindOf(spanOfRange(key, rangeEnd))),
    ["key", "prefix", "range", "from", "all", "all"],
  );
});

test("adjacent permissions cover a span together, and a gap leaves it partly covered", () => {
  const app = spanOfPrefix("app/");
  const [low, high] = [{ from: "a", to: "app/m" }, { from: "app/m" }];
  assert.equal(coverageOf(readable(high, low), "read", app), "all");
  assert.equal(coverageOf(readable(low, { from: "app/n" }), "read", app), "some");
  assert.equal(coverageOf(readable(spanOfKey("app/")), "read", app), "some");
  assert.equal(coverageOf(readable(app), "read", spanOfKey("app0")), "none");
  assert.equal(coverageOf(readable(app), "read", ALL_KEYS), "some");
  assert.equal(coverageOf(readable(ALL_KEYS), "write", app), "none");
});

test("a narrower permission replaces a wider one only if that is the first at its key", () => {
  const [key, prefix] = [{ key: "a" }, { key: "a", range_end: "b" }];
  const keeps = (stored: StoredPermission[], permType: "READ" | "WRITE" | "READWRITE") =>
    keepsWiderAccess(stored, { ...prefix, permType });
  const wide = { ...prefix, permType: "READWRITE" } as const;
  assert.equal(keeps([key, wide], "READ"), true);
  assert.equal(keeps([key, prefix], "WRITE"), true);
  assert.equal(keeps([key, prefix], "READ"), false);
  assert.equal(keeps([key, prefix], "READWRITE"), false);
  assert.equal(keeps([{ key: "0" }, wide, { ...key, permType: "WRITE" }], "READ"), false);
});

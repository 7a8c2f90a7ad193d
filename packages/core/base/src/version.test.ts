import assert from "node:assert/strict";
import { test } from "node:test";
import {
  compareVersions,
  formatVersion,
  isNewerVersion,
  isOneMinorBelow,
  parseVersion,
} from "./version.ts";

test("parseVersion requires major, minor and patch", () => {
  assert.deepEqual(parseVersion("3.4.23"), { major: 3, minor: 4 });
  assert.deepEqual(parseVersion("3.8.0-alpha.0+git"), { major: 3, minor: 8 });
  for (const text of ["", "3", "3.4", "3.4.x", "v3.4.1", "3.4.1.2", "3.4.1 ", "9999999999.0.0"]) {
    assert.equal(parseVersion(text), null, text);
  }
  assert.ok(compareVersions({ major: 3, minor: 10 }, { major: 3, minor: 9 }) > 0);
  assert.ok(compareVersions({ major: 2, minor: 10 }, { major: 3, minor: 0 }) < 0);
  assert.equal(compareVersions({ major: 3, minor: 1 }, { major: 3, minor: 1 }), 0);
});

test("isNewerVersion() compares major and minor, and returns false for invalid versions", () => {
  for (const [text, other, isNewer] of [
    ["3.10.0", "3.9.5", true],
    ["4.0.0", "3.9.0", true],
    ["3.9.5", "3.9.0", false],
    ["3.8.0", "3.9.0", false],
    ["latest", "3.9.0", false],
    ["3.9.0", "", false],
  ] as const) {
    assert.equal(isNewerVersion(text, other), isNewer, `${text} and ${other}`);
  }
});

test("isOneMinorBelow() is true for adjacent minor versions of the same major version", () => {
  const at = (major: number, minor: number) => ({ major, minor });
  assert.equal(isOneMinorBelow(at(3, 6), at(3, 7)), true);
  assert.equal(isOneMinorBelow(at(3, 7), at(3, 7)), false);
  assert.equal(isOneMinorBelow(at(3, 5), at(3, 7)), false);
  assert.equal(isOneMinorBelow(at(2, 6), at(3, 7)), false);
  assert.equal(formatVersion(at(3, 7)), "3.7.0");
});

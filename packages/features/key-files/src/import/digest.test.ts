import assert from "node:assert/strict";
import { createHash, scryptSync } from "node:crypto";
import { test } from "node:test";
import type { ImportedEntry } from "@kvorum/key-formats/import-file";
import { digestOf } from "./digest.ts";

const entry = (key: string, value: string) => ({ key, value }) as ImportedEntry;
const sha256 = (text: string) => createHash("sha256").update(text).digest();

test("testing a guessed value against the digest takes a run of scrypt", () => {
  const expected = scryptSync(sha256('[]["k","hunter2",null,null]'), sha256('"k"'), 12);
  assert.equal(digestOf([entry("k", "hunter2")], []), expected.toString("hex"));
});

test("the digest depends on the keys, the values and the skipped files", () => {
  const sources = [entry("k", "a"), entry("k", "b"), entry("l", "a")];
  const digests = [...sources.map((one) => digestOf([one], [])), digestOf([sources[0]!], [".a"])];
  assert.equal(new Set(digests).size, 4);
});

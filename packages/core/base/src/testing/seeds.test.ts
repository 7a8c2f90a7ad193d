import assert from "node:assert/strict";
import { test } from "node:test";
import { parseSeeds, searchSeeds, testSeed, testSeeds } from "./seeds.ts";

test("KVORUM_SEEDS is a count or a range, and overrides the default", () => {
  assert.deepEqual(testSeeds("1-2", {}), [1, 2]);
  assert.deepEqual(testSeeds("1-2", { KVORUM_SEEDS: "3" }), [1, 2, 3]);
  assert.deepEqual(testSeeds("1-2", { KVORUM_SEEDS: "17-18" }), [17, 18]);
});

test("parseSeeds() rejects malformed, empty and excessive selections", () => {
  for (const text of ["", "0", "5-4", "x", "1,2", "1-", "-1", "1.5", "1e3", "1-2-3", "99999999"]) {
    assert.throws(() => parseSeeds(text), /KVORUM_SEEDS must be/, text);
  }
});

test("testSeed() rejects several seeds instead of running only one of them", () => {
  assert.equal(testSeed(31, {}), 31);
  assert.equal(testSeed(31, { KVORUM_SEEDS: "7-7" }), 7);
  assert.throws(() => testSeed(31, { KVORUM_SEEDS: "7" }), /KVORUM_SEEDS=7-7/);
});

test("searchSeeds() adds two seeds from the commit, unless KVORUM_SEEDS selects the seeds", () => {
  const commit = { KVORUM_TEST_COMMIT: "00000ff0000100abcdef" };
  assert.deepEqual(searchSeeds("2", {}), [1, 2]);
  assert.deepEqual(searchSeeds("2", commit), [1, 2, 255, 256]);
  assert.deepEqual(searchSeeds("2", { ...commit, KVORUM_SEEDS: "255-255" }), [255]);
});

import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "@kvorum/base";
import { testSeed } from "@kvorum/base/testing";
import { MemoryBackend } from "../testing/memory-backend.ts";
import { decodeByteText } from "./byte-text-json.ts";
import { Keyspace } from "./keyspace.ts";
import { KeyspaceError } from "./keyspace-error.ts";
import { eventJson } from "./keyspace-json.ts";
import { KeyspaceRecords } from "./keyspace-records.ts";
import { SHORT_LISTING_CHARS, SHORT_LISTING_NODES } from "./limits.ts";

const SEED = testSeed(1);
const NOW = 1_800_000_000_000_000_000n;
const JSON_OPTIONS = { root: "/1", now: NOW };

function open(): Keyspace {
  return new Keyspace(new KeyspaceRecords(new MemoryBackend(), { isNew: true }));
}

function set(keyspace: Keyspace, key: string, value: string, expiration: bigint | null = null) {
  keyspace.set(`/1${key}`, { value, expiration, isRefresh: false, isDirectory: false });
}

/**
 * Builds a key from a few names, so that changes often hit existing nodes. Some names are hidden or
 * invalid UTF-8.
 */
function randomKey(random: SeededRandom): string {
  const depth = 1 + random.below(3);
  const names = ["a", "b\xff", "_hidden", "B", "\xc3\xa9"];
  const parts = Array.from({ length: depth }, () => names[random.below(names.length)]!);
  return `/${parts.join("/")}/${random.below(300)}`;
}

function changeSomething(keyspace: Keyspace, random: SeededRandom): void {
  const key = randomKey(random);
  const directory = key.slice(0, key.lastIndexOf("/"));
  const expiration = random.below(3) === 0 ? NOW + BigInt(random.below(1e9)) * 100n : null;
  const options = { value: `<${random.below(1e6)}>`, expiration, isRefresh: false };
  try {
    const choice = random.below(200);
    if (choice === 0) {
      keyspace.delete(`/1${directory}`, { isDirectory: true, isRecursive: true });
    } else if (choice < 5) keyspace.update(`/1${directory}`, { ...options, value: "" });
    else if (choice === 5) keyspace.expire(NOW + BigInt(random.below(1e9)) * 10n);
    else if (choice < 50) keyspace.update(`/1${key}`, options);
    else if (choice < 70) keyspace.delete(`/1${key}`, { isDirectory: false, isRecursive: false });
    else set(keyspace, key, options.value, expiration);
  } catch (error) {
    if (!(error instanceof KeyspaceError)) throw error;
  }
}

test("longListing() produces the same bytes as get() despite concurrent changes", () => {
  const random = new SeededRandom(SEED);
  const keyspace = open();
  for (let round = 0; round < 2; round++) {
    for (let i = 0; i < 800; i++) set(keyspace, randomKey(random), `<${i}>`);
    const options = { isRecursive: true, isSorted: round % 2 === 0 };
    const expected = eventJson(keyspace.get("/1", options), JSON_OPTIONS);
    const chunks: string[] = [];
    const write = (chunk: string) => chunks.push(decodeByteText(chunk));
    const listing = keyspace.longListing("/1", { ...options, ...JSON_OPTIONS, write });
    assert.ok(listing !== null, `seed ${SEED}`);
    let stepsCount = 0;
    while (listing.next().done !== true) {
      stepsCount++;
      for (let i = 0; i < 10; i++) changeSomething(keyspace, random);
    }
    assert.ok(stepsCount > 4, `${stepsCount} steps, seed ${SEED}`);
    assert.ok(chunks.length > 1);
    assert.equal(chunks.join(""), expected, `seed ${SEED}, round ${round}`);
  }
});

test("longListing() returns null for short listings", () => {
  const keyspace = open();
  const options = { isSorted: false, ...JSON_OPTIONS, write: () => assert.fail() };
  const isLong = (path: string, isRecursive: boolean): boolean =>
    keyspace.longListing(path, { ...options, isRecursive }) !== null;
  for (let i = 0; i < SHORT_LISTING_NODES; i++) set(keyspace, `/d/${i}`, "x");
  assert.equal(isLong("/1/d", true), false);
  set(keyspace, "/d/more", "x");
  assert.equal(isLong("/1/d", false), true);
  assert.equal(isLong("/1", false), false);
  assert.equal(isLong("/1", true), true);
  assert.equal(isLong("/1/none", true), false);
  set(keyspace, "/large/a", "x".repeat(SHORT_LISTING_CHARS + 1));
  assert.equal(isLong("/1/large", false), true);
  assert.equal(isLong("/1/large/a", false), false);
});

test("non-recursive longListing() lists one level, and can list a hidden directory by name", () => {
  const keyspace = open();
  for (let i = 0; i <= SHORT_LISTING_NODES; i++) set(keyspace, `/_h/${i}/below`, "x");
  set(keyspace, "/_h/_not", "x");
  const options = { isRecursive: false, isSorted: false };
  const chunks: string[] = [];
  const write = (chunk: string) => chunks.push(decodeByteText(chunk));
  const listing = keyspace.longListing("/1/_h", { ...options, ...JSON_OPTIONS, write });
  assert.equal([...listing!].length > 1, true);
  assert.equal(chunks.join(""), eventJson(keyspace.get("/1/_h", options), JSON_OPTIONS));
});

import assert from "node:assert/strict";
import { test } from "node:test";
import { bytesToUtf8, type MinorVersion, utf8ToBytes } from "@kvorum/base";
import { planMigration, schemaVersion, schemaVersionText, setSchemaVersion } from "./schema.ts";

type Content = Parameters<typeof schemaVersion>[0];

function contentOf(records: Record<string, string>): Content {
  const meta = new Map(Object.entries(records));
  return {
    get: (_bucket, key) => {
      const value = meta.get(bytesToUtf8(key));
      return value === undefined ? undefined : utf8ToBytes(value);
    },
    put: (_bucket, key, value) => void meta.set(bytesToUtf8(key), bytesToUtf8(value)),
    delete: (_bucket, key) => void meta.delete(bytesToUtf8(key)),
  };
}

const v = (minor: number, major = 3): MinorVersion => ({ major, minor });

test("schemaVersion() reads the version record, and treats an unparsable record as missing", () => {
  assert.deepEqual(schemaVersion(contentOf({ storageVersion: "3.6.0" })), v(6));
  const old = { confState: "{}", term: "1" };
  assert.deepEqual(schemaVersion(contentOf(old)), v(5));
  assert.deepEqual(schemaVersion(contentOf({ ...old, storageVersion: "damaged" })), v(5));
  assert.throws(() => schemaVersion(contentOf({ storageVersion: "" })), /missing confstate/);
  assert.throws(() => schemaVersion(contentOf({ confState: "{}" })), /missing term/);
});

test("planMigration() steps one minor version at a time, within one major version and up to 3.7", () => {
  assert.deepEqual(planMigration(v(5), v(7)), [v(6), v(7)]);
  assert.deepEqual(planMigration(v(7), v(5)), [v(6), v(5)]);
  assert.deepEqual(planMigration(v(6), v(6)), []);
  assert.throws(() => planMigration(v(7), v(8)), /version "3\.8\.0" is not supported/);
  assert.throws(() => planMigration(v(10), v(7)), /version "3\.10\.0" is not supported/);
  assert.throws(() => planMigration(v(7), v(0, 4)), /changing major/);
  assert.throws(() => planMigration(v(0, 4), v(7)), /changing major/);
});

test("setSchemaVersion() stores a version record only for 3.6 and later", () => {
  const content = contentOf({ confState: "{}", term: "1" });
  const key = utf8ToBytes("storageVersion");
  setSchemaVersion(content, v(6));
  assert.equal(bytesToUtf8(content.get("meta", key)!), "3.6.0");
  setSchemaVersion(content, v(5));
  assert.equal(content.get("meta", key), undefined);
  assert.deepEqual([v(5), v(6)].map(schemaVersionText), ["3.5", "3.6"]);
});

/** Ranges that copy their records in bulk from a real LMDB file. */

import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { bytesToUtf8, CorruptionError, utf8ToBytes } from "@kvorum/base";
import { FakeTime } from "@kvorum/base/testing";
import { etcdserverpb } from "@kvorum/proto";
import { fastCrc32c, LmdbBackend } from "@kvorum/storage";
import { RequestField, Store, wrapRequest } from "@kvorum/store";

const KEYS = 300;
const valueFor = (key: number, version: number): string => `${key}/${version};`.repeat(30);

async function fixture(context: TestContext) {
  const directory = mkdtempSync(join(tmpdir(), "kvorum-bulk-"));
  const backend = LmdbBackend.open({ directory, timers: new FakeTime(), onFailure: () => {} });
  context.after(async () => {
    await backend.close();
    rmSync(directory, { recursive: true });
  });
  const store = Store.open({
    backend,
    crc32c: fastCrc32c,
    minLeaseTtlSeconds: 2,
    quotaBackendBytes: -1,
  });
  const expected: string[] = [];
  let index = 0;
  const put = (key: number, version: number): void => {
    expected[key] = valueFor(key, version);
    const request = etcdserverpb.encodePutRequest({
      key: utf8ToBytes(`k${1000 + key}`),
      value: utf8ToBytes(expected[key]),
    });
    const data = wrapRequest(RequestField.PUT, request, { prefix: 1 }, ++index);
    store.apply({ index, term: 1, type: 0, data }, { nowMs: 0 });
  };
  const flush = () => new Promise((resolve) => backend.flush(resolve));
  const list = (): string[] => {
    const range = { key: utf8ToBytes("k"), rangeEnd: utf8ToBytes("l") };
    const { body } = store.smallRange({ ...etcdserverpb.createRangeRequest(), ...range })!;
    return etcdserverpb.decodeRangeResponse(body).kvs.map(({ value }) => bytesToUtf8(value));
  };
  for (let key = 0; key < KEYS; key++) put(key, 1);
  await flush();
  return { backend, expected, put, flush, list };
}

test("a range returns adjacent, scattered and uncommitted records", async (t) => {
  const { expected, put, flush, list } = await fixture(t);
  assert.deepEqual(list(), expected);
  for (let i = 0; i < 100; i++) put((i * 37) % KEYS, 2);
  await flush();
  for (let key = 0; key < KEYS; key += 7) put(key, 3);
  assert.deepEqual(list(), expected);
});

test("a range fails if one of its records is corrupt", async (t) => {
  const { backend, list } = await fixture(t);
  const file = readFileSync(backend.path);
  file[file.indexOf(valueFor(150, 1)) + 10]! ^= 1;
  writeFileSync(backend.path, file, { flag: "r+" });
  assert.throws(list, CorruptionError);
});

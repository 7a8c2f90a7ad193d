import assert from "node:assert/strict";
import { test } from "node:test";
import { bytesToUtf8, utf8ToBytes } from "@kvorum/base";
import { FakeTime } from "@kvorum/base/testing";
import { MemoryBackend } from "../backend/memory-backend.ts";
import { MemoryFileSystem } from "../memory-file-system.ts";
import { BboltStream } from "./bbolt-export.ts";
import { loadV2Trailer } from "./v2-trailer.ts";

type Records = [key: string, value: string][];

async function exported(records: Records, withV2: boolean): Promise<Uint8Array> {
  const view = new MemoryBackend();
  for (const [key, value] of records) view.put("kvorum", utf8ToBytes(key), utf8ToBytes(value));
  const timers = new FakeTime({ isSoonReal: true });
  const scan = view.scan.bind(view);
  const stream = await BboltStream.open({ view: { scan }, timers, path: "export", withV2 });
  const bytes = new Uint8Array(stream.sizeBytes + 1);
  assert.equal(stream.read(bytes), stream.sizeBytes);
  return bytes.subarray(0, -1);
}

function loaded(bytes: Uint8Array, offset: number): Records {
  const file = new MemoryFileSystem().open("/snapshot", "create");
  file.write(0, bytes);
  const records: Records = [];
  loadV2Trailer(file, offset, {
    put: (_bucket, key, value) => void records.push([bytesToUtf8(key), bytesToUtf8(value)]),
  });
  return records;
}

test("a stream appends the v2 records to unchanged pages, and detects their corruption", async () => {
  const nodes: Records = Array.from({ length: 1000 }, (_, i) => [`v2/node/1/${1000 + i}`, "v"]);
  const v2: Records = [...nodes, ["v2/state", ""]];
  const all: Records = [["origin", "x"], ...v2];
  const [pages, whole] = [await exported(all, false), await exported(all, true)];
  assert.deepEqual(whole.subarray(0, pages.length), pages);
  assert.equal(whole.length % 4096, 0);
  assert.deepEqual(loaded(whole, pages.length), v2);
  assert.deepEqual(loaded(pages, pages.length), []);
  assert.throws(() => loaded(whole.subarray(0, -4096), pages.length), /truncated or corrupt/);
  whole[pages.length + 25]! ^= 1;
  assert.throws(() => loaded(whole, pages.length), /truncated or corrupt/);
});

test("a stream has no trailer without v2 keys", async () => {
  const records: Records = [
    ["v2/node/2/users", ""],
    ["v2/state", "x"],
  ];
  assert.deepEqual(await exported(records, true), await exported(records, false));
});

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { gzipSync } from "node:zlib";
import { ascii } from "../testing/frames.ts";
import { serverSuite } from "../testing/server-suite.ts";
import { zlibGzip } from "./zlib-gzip.ts";

describe("Http2Server", () => serverSuite((socket) => socket));

test("zlibGzip enforces the inflate limit and rejects data that is not gzip", () => {
  const bytes = new Uint8Array(10_000).fill(65);
  assert.deepEqual(new Uint8Array(zlibGzip.inflate(zlibGzip.deflate(bytes), 10_000)!), bytes);
  assert.equal(zlibGzip.inflate(gzipSync(bytes), 9_999), null);
  assert.throws(() => zlibGzip.inflate(ascii("not gzip"), 100));
});

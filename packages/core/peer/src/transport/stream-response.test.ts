/**
 * Tests response parsing: each kind of body, arbitrary chunk boundaries, and malformed responses.
 */

import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "@kvorum/base";
import { ResponseError, ResponseReader } from "./stream-response.ts";

/** Returns the status, version and body, followed by `$` if the response is complete. */
function read(text: string, chunkBytes: number): string {
  const parts: string[] = [];
  const reader = new ResponseReader(
    {
      responseHead: (status, version = "-") => parts.push(`${status} ${version} `),
      responseBody: (bytes) => parts.push(Buffer.from(bytes).toString("latin1")),
    },
    1000,
  );
  const bytes = Buffer.from(text, "latin1");
  for (let at = 0; at < bytes.length; at += chunkBytes) {
    if (reader.feed(bytes.subarray(at, at + chunkBytes))) return `${parts.join("")}$`;
  }
  return parts.join("");
}

test("ResponseReader reads each kind of body at any chunk size", () => {
  for (const [text, expected] of [
    [
      "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\nX-Server-Version: 3.4.23\r\n\r\n" +
        "3;name=value\r\nabc\r\n00000002\r\nde\r\nA\r\n0123456789\r\n0\r\nTrailer: x\r\n\r\n",
      "200 3.4.23 abcde0123456789$",
    ],
    ["HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 404 Not Found\r\nContent-Length: 0\r\n\r\n", "404 - $"],
    ["HTTP/1.1 412 Precondition Failed\r\ncontent-length: 4\r\n\r\ntextmore", "412 - text$"],
    ["HTTP/1.0 200 OK\r\n\r\nall of it", "200 - all of it"],
    ["HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\nfour", "200 - four"],
  ] as const) {
    for (let chunkBytes = 1; chunkBytes <= text.length; chunkBytes++) {
      assert.equal(read(text, chunkBytes), expected);
    }
  }
});

test("ResponseReader either parses corrupt input or throws ResponseError", () => {
  const seed = 11;
  const random = new SeededRandom(seed);
  const text = "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n3\r\nabc\r\n0\r\n\r\n";
  let errors = 0;
  for (let round = 0; round < 3000; round++) {
    const bytes = Buffer.from(text, "latin1");
    bytes[random.below(bytes.length)] = random.below(256);
    bytes[random.below(bytes.length)] = random.below(256);
    try {
      read(bytes.toString("latin1"), 1 + random.below(bytes.length));
    } catch (error) {
      errors++;
      assert.ok(error instanceof ResponseError, `seed ${seed}, round ${round}: ${String(error)}`);
    }
  }
  assert.ok(errors > 500, `${errors} errors`);
});

test("ResponseReader rejects malformed and unbounded responses", () => {
  const chunked = "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n";
  for (const text of [
    "SSH-2.0-x\r\n\r\n",
    "HTTP/2 200\r\n\r\n",
    "HTTP/1.1 101 Switching Protocols\r\n\r\n",
    "HTTP/1.1 200 OK\r\nno colon\r\n\r\n",
    "HTTP/1.1 200 OK\r\nTransfer-Encoding: gzip\r\n\r\n",
    "HTTP/1.1 200 OK\r\nContent-Length: -1\r\n\r\n",
    `HTTP/1.1 200 OK\r\nX: ${"x".repeat(2000)}`,
    `${chunked}\r\n`,
    `${chunked}x\r\n`,
    `${chunked}2\r\nabc`,
    `${chunked}ffffffffffffffff\r\n`,
    `${chunked}1;${"x".repeat(5000)}`,
  ]) {
    assert.throws(() => read(text, 50), ResponseError, text.slice(0, 60));
  }
});

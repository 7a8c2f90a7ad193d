/** Tests plain HTTP over HTTP/2: request bodies, responses, and early termination of either. */

import assert from "node:assert/strict";
import {
  ascii,
  DATA,
  describe,
  END_HEADERS,
  END_STREAM,
  type Fields,
  frame,
  headers,
} from "../testing/frames.ts";
import { test } from "../testing/leak-checked-test.ts";
import { ServerHarness } from "../testing/server-harness.ts";
import type { HttpCall } from "./http-stream.ts";
import { GrpcRoutes } from "./routes.ts";

const END = END_HEADERS | END_STREAM;

test("plain HTTP: the handler receives the request body and can stream its response", () => {
  const harness = new ServerHarness({
    onHttpRequest: (call) => {
      assert.equal(call.method, "PUT");
      assert.equal(call.path, "/v2/keys/a?x=1");
      assert.equal(call.header("x-test"), "yes");
      call.writeHead(201, [["content-type", "text/plain"]]);
      call.readBody({
        onChunk: (chunk) => void call.write(chunk),
        onEnd: () => {
          call.write(ascii("!"));
          call.end();
        },
      });
    },
  });
  harness.send(
    headers(1, [
      [":method", "PUT"],
      [":scheme", "https"],
      [":path", "/v2/keys/a?x=1"],
      ["x-test", "yes"],
    ]),
    frame(DATA, 0, 1, ascii("value=")),
    frame(DATA, END_STREAM, 1, ascii("b")),
  );
  assert.deepEqual(harness.take().map(describe), [
    "HEADERS 1 :status=201 content-type=text/plain",
    "DATA 1 6 bytes",
    "DATA 1 1 bytes",
    "DATA 1 1 bytes",
    "DATA 1 0 bytes end",
  ]);
});

test("plain HTTP: a small body with content-length is fully received before the response", () => {
  const harness = new ServerHarness({
    onHttpRequest: (call) => call.respond(400, [], ascii("no")),
  });
  const fields = (length: number): Fields => [
    [":method", "POST"],
    [":scheme", "https"],
    [":path", "/"],
    ["content-length", String(length)],
  ];
  harness.send(headers(1, fields(4)), frame(DATA, 0, 1, ascii("ab")));
  assert.deepEqual(harness.take(), []);
  harness.send(frame(DATA, END_STREAM, 1, ascii("cd")));
  const response = ["HEADERS 1 :status=400", "DATA 1 2 bytes", "DATA 1 0 bytes end"];
  assert.deepEqual(harness.take().map(describe), response);
  harness.send(headers(3, fields(1_000_000)));
  assert.equal(describe(harness.take()[0]!), "HEADERS 3 :status=400");
  assert.equal(harness.connection.memoryBytes, 0);
});

test("plain HTTP: a reset response has no END_STREAM, and its handler is notified", () => {
  const calls: HttpCall[] = [];
  const reasons: string[] = [];
  const harness = new ServerHarness({
    onHttpRequest: (call) => {
      calls.push(call);
      call.onCancel((reason) => reasons.push(reason));
      call.writeHead(200, []);
      call.write(ascii("half"));
    },
  });
  const fields: Fields = [
    [":method", "GET"],
    [":scheme", "https"],
    [":path", "/"],
  ];
  harness.send(headers(1, fields, END));
  calls[0]!.reset();
  calls[0]!.end();
  assert.deepEqual(harness.take().map(describe), [
    "HEADERS 1 :status=200",
    "DATA 1 4 bytes",
    "RST_STREAM 1 code 2",
  ]);
  assert.deepEqual(reasons, ["closed"]);
  calls[0]!.onCancel((reason) => reasons.push(`${reason} before`));
  assert.deepEqual(reasons, ["closed", "closed before"]);
  assert.equal(harness.connection.memoryBytes, 0);
});

test("plain HTTP: a paused reader receives no chunks until it resumes", () => {
  const read: string[] = [];
  const calls: HttpCall[] = [];
  const harness = new ServerHarness({
    onHttpRequest: (call) => {
      calls.push(call);
      call.readBody({
        onChunk: (chunk) => {
          read.push(Buffer.from(chunk).toString());
          call.pauseBody();
        },
        onEnd: () => read.push("end"),
      });
    },
  });
  const fields: Fields = [
    [":method", "POST"],
    [":scheme", "https"],
    [":path", "/"],
  ];
  harness.send(headers(1, fields), frame(DATA, 0, 1, ascii("a")), frame(DATA, 0, 1, ascii("b")));
  assert.deepEqual(read, ["a"]);
  harness.send(frame(DATA, END_STREAM, 1, ascii("c")));
  for (const count of [2, 3, 4]) {
    calls[0]!.resumeBody();
    assert.equal(read.length, count);
  }
  assert.deepEqual(read, ["a", "b", "c", "end"]);
  assert.equal(harness.connection.memoryBytes, 0);
});

test("plain HTTP: an oversized body gets 413, a throwing handler 500, and the handler is notified", () => {
  const reported: string[] = [];
  const routes = new GrpcRoutes();
  const fields: Fields = [
    [":method", "POST"],
    [":scheme", "https"],
    [":path", "/"],
  ];
  const harness = new ServerHarness({
    routes,
    limits: { maxHttpBodyBytes: 10 },
    onHttpRequest: (call) => {
      call.onCancel((reason) => reported.push(reason));
      if (call.header("x-test") === "throws") throw new Error("boom");
    },
  });
  harness.send(headers(1, fields), frame(DATA, 0, 1, new Uint8Array(11)));
  assert.equal(harness.field(1, ":status"), "413");
  assert.deepEqual(reported, ["closed"]);
  harness.send(headers(3, [...fields, ["x-test", "throws"]], END));
  assert.equal(harness.field(3, ":status"), "500");
  assert.deepEqual(reported, ["closed", "closed"]);
  assert.equal(harness.connection.memoryBytes, 0);
});

test("plain HTTP: a content-length mismatch or bad trailers fail only that request", () => {
  const reported: string[] = [];
  const harness = new ServerHarness({
    onHttpRequest: (call) => {
      call.onCancel((reason) => reported.push(`${call.path} ${reason}`));
      if (call.path === "/ok") call.respond(200, [], ascii("ok"));
    },
  });
  const fields = (path: string): Fields => [
    [":method", "POST"],
    [":scheme", "https"],
    [":path", path],
  ];
  harness.send(
    headers(1, fields("/waits")),
    headers(3, [...fields("/length"), ["content-length", "100000"]]),
    frame(DATA, END_STREAM, 3, ascii("short")),
    headers(5, fields("/trailers")),
    headers(5, [[":path", "/"]], END),
  );
  assert.deepEqual([harness.resetCode(3), harness.resetCode(5)], [1, 1]);
  assert.deepEqual(reported, ["/length closed", "/trailers closed"]);
  harness.send(headers(7, fields("/ok"), END));
  assert.equal(harness.field(7, ":status"), "200");
  assert.equal(harness.connection.isEnded, false);
});

import assert from "node:assert/strict";
import { once } from "node:events";
import { after, before, beforeEach, test } from "node:test";
import { concatBytes } from "@kvorum/base";
import type { CancelReason, StreamCall, UnaryCall } from "@kvorum/http2";
import { etcdserverpb, GrpcStatus } from "@kvorum/proto";
import type { BodyReader, HttpExchange } from "../http/exchange.ts";
import { Harness, type HarnessResponse, headerOf } from "../testing/gateway-harness.ts";
import { ChunkJoiner } from "./chunk-joiner.ts";
import { gatewayMethods } from "./gateway-routes.ts";
import { protoToJson } from "./proto-to-json.ts";

const KV = "/etcdserverpb.KV";

let harness: Harness;
/** Handler implementations, which each test sets. */
let onRange: (request: Uint8Array, call: UnaryCall) => void;
let onWatch: (call: StreamCall) => void;
let onSnapshot: (request: Uint8Array, call: StreamCall) => void;

before(async () => {
  harness = await Harness.start({ maxRequestBytes: 1_572_864 });
  harness.routes.unary(`${KV}/Range`, (request, call) => onRange(request, call));
  harness.routes.bidiStream("/etcdserverpb.Watch/Watch", (call) => onWatch(call));
  harness.routes.serverStream("/etcdserverpb.Maintenance/Snapshot", (request, call) =>
    onSnapshot(request, call),
  );
});

beforeEach(() => {
  const unexpected = (): never => {
    throw new Error("no call was expected");
  };
  onRange = unexpected;
  onWatch = unexpected;
  onSnapshot = unexpected;
});

after(() => harness.stop());

const respond = (call: UnaryCall): void =>
  call.respond(etcdserverpb.encodeRangeResponse({ count: 1 }));

const range = (body: string | Uint8Array, headers = {}): Promise<HarnessResponse> =>
  harness.post("/v3/kv/range", body, headers);

function route(path: string) {
  const found = harness.routes.find(path);
  assert.ok(found !== undefined);
  return found;
}

/** Returns the headers of a request with a chunked body. */
function chunkedHead(path: string): string {
  return `POST ${path} HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n`;
}

function chunk(text: string): string {
  return `${Buffer.byteLength(text).toString(16)}\r\n${text}\r\n`;
}

function turn(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}

test("every path in the specification maps to a method", () => {
  assert.equal(gatewayMethods.size, 51);
  assert.equal(gatewayMethods.get("/v3/kv/lease/revoke")?.path, "/etcdserverpb.Lease/LeaseRevoke");
  assert.equal(gatewayMethods.get("/v3/lock/lock")?.path, "/v3lockpb.Lock/Lock");
});

test("a unary call decodes the request and responds with etcd's body and headers", async () => {
  let seen: etcdserverpb.RangeRequest | null = null;
  onRange = (request, call) => {
    seen = etcdserverpb.decodeRangeRequest(request.slice());
    const header = etcdserverpb.encodeRangeResponse({ header: { revision: 7 } });
    call.respondJoined(header, etcdserverpb.encodeRangeResponse({ more: true, count: 3 }));
  };
  const result = await range('{"key":"Zm9v","limit":"2"} garbage}}');
  assert.deepEqual([...seen!.key], [...Buffer.from("foo")]);
  assert.equal(seen!.limit, 2);
  assert.equal(result.status, 200);
  assert.equal(result.body, '{"header":{"revision":"7"},"more":true,"count":"3"}');
  assert.deepEqual(
    result.headers.map(([name]) => name).filter((name) => name !== "Date"),
    [
      "Access-Control-Allow-Headers",
      "Access-Control-Allow-Methods",
      "Access-Control-Allow-Origin",
      "Content-Type",
      "Grpc-Metadata-Content-Type",
      "Content-Length",
      "Connection",
    ],
  );
  assert.equal(headerOf(result, "content-type"), "application/json");
  assert.equal(headerOf(result, "grpc-metadata-content-type"), "application/grpc");
});

test("content type and query are ignored; an empty body is an empty message; /v3beta/ works", async () => {
  let bytes = -1;
  onRange = (request, call) => {
    bytes = request.length;
    respond(call);
  };
  assert.equal((await range("")).status, 200);
  assert.equal(bytes, 0);
  const form = { "Content-Type": "application/x-www-form-urlencoded" };
  assert.equal((await range('{"key":"YQ=="}', form)).status, 200);
  assert.equal(bytes, 3);
  assert.equal((await harness.post("/v3beta/kv/range?x=1", "{}")).status, 200);
  const chunked = await range("{}", { TE: "trailers" });
  assert.equal(headerOf(chunked, "transfer-encoding"), "chunked");
  assert.equal(chunked.body, '{"count":"1"}');
});

test("unknown paths and methods return etcd's errors", async () => {
  const notFound = await harness.post("/v3/nosuch", "{}");
  assert.equal(notFound.status, 404);
  assert.equal(notFound.body, '{"code":5,"message":"Not Found"}');
  assert.equal(headerOf(notFound, "content-type"), "application/json");
  for (const path of ["/v3/kv/range/", "/v3/KV/range", "/v3/", "/v3/kv"]) {
    assert.equal((await harness.post(path, "{}")).status, 404, path);
  }
  for (const method of ["GET", "PUT", "DELETE"]) {
    const rejected = await harness.request(harness.ports.client, method, "/v3/kv/range");
    assert.equal(rejected.status, 501);
    assert.equal(rejected.body, '{"code":12,"message":"Method Not Allowed"}');
  }
  const overridden = await range("{}", {
    "X-HTTP-Method-Override": "GET",
    "Content-Type": "application/x-www-form-urlencoded",
  });
  assert.equal(overridden.status, 501);
  const unregistered = await harness.post("/v3/kv/put", "{}");
  assert.equal(
    unregistered.body,
    '{"code":12,"message":"unknown method Put for service etcdserverpb.KV"}',
  );
});

test("malformed requests are 400 and never reach the handler", async () => {
  const cases: readonly (readonly [string, string])[] = [
    ["notjson", "invalid character 'o' in literal null (expecting 'u')"],
    ['{"key":5}', "proto: (line 1:8): invalid value for bytes field key: 5"],
    ['{"key":"YQ=="', "unexpected EOF"],
    ["null", "proto: syntax error (line 1:1): unexpected token null"],
    ['{"limit":1.5}', "proto: (line 1:10): invalid value for int64 field limit: 1.5"],
  ];
  for (const [body, message] of cases) {
    const rejected = await range(body);
    assert.equal(rejected.status, 400, body);
    assert.equal(rejected.body, JSON.stringify({ code: 3, message }));
  }
});

test("gRPC statuses map to HTTP statuses, and 401 includes the message in WWW-Authenticate", async () => {
  const expected = [499, 500, 400, 504, 404, 409, 403, 429, 400, 409, 400, 501, 500, 503, 500, 401];
  for (let status = 1; status <= 16; status++) {
    onRange = (_request, call) => call.fail(status, "why <not>\u00e9");
    const failed = await range("{}");
    assert.equal(failed.status, expected[status - 1], String(status));
    assert.equal(failed.body, `{"code":${status},"message":"why <not>\u00e9"}`);
    const authenticate = headerOf(failed, "www-authenticate");
    assert.equal(authenticate, status === 16 ? "why <not>?" : undefined);
  }
});

test("credentials and metadata headers reach the call", async () => {
  const seen: { [name: string]: string | undefined } = {};
  onRange = (_request, call) => {
    for (const name of [
      "authorization",
      "token",
      "hasleader",
      "x-bin",
      "grpcgateway-accept",
      "x-forwarded-for",
      "secret",
    ]) {
      seen[name] = call.metadata(name);
    }
    assert.equal(call.peer.tlsCommonName, null);
    assert.equal(call.peer.address, "127.0.0.1");
    respond(call);
  };
  await range("{}", {
    Authorization: "Bearer tok",
    "Grpc-Metadata-Token": "t2",
    "Grpc-Metadata-Hasleader": "true",
    "Grpc-Metadata-X-Bin": "YQ==",
    Accept: "*/*",
    "X-Forwarded-For": "10.0.0.1",
    Secret: "x",
    Token: "y",
  });
  assert.deepEqual(seen, {
    authorization: "tok",
    token: "t2",
    hasleader: "true",
    "x-bin": "YQ==",
    "grpcgateway-accept": "*/*",
    "x-forwarded-for": "10.0.0.1, 127.0.0.1",
    secret: undefined,
  });
  await range("{}", { Authorization: "bearer tok" });
  assert.equal(seen["authorization"], "bearer tok");
  await range("{}", { Authorization: "tok" });
  assert.equal(seen["authorization"], "tok");
  const broken = await range("{}", { "Grpc-Metadata-X-Bin": "*" });
  assert.equal(broken.status, 400);
});

test("Grpc-Timeout cancels the handler with a 504, and a malformed value is a 400", async () => {
  let reason: CancelReason | null = null;
  let late: UnaryCall | null = null;
  onRange = (_request, call) => {
    assert.equal(call.deadlineMs, 1000);
    call.onCancel((why) => {
      reason = why;
    });
    late = call;
    setImmediate(() => harness.timers.fire(1000));
  };
  const expired = await range("{}", { "Grpc-Timeout": "1S" });
  assert.equal(expired.status, 504);
  assert.equal(expired.body, '{"code":4,"message":"context deadline exceeded"}');
  assert.equal(reason, "deadline");
  assert.equal(late!.isOpen, false);
  respond(late!);
  for (const value of ["1", "S", "1x", "-1S", "123456789S"]) {
    const rejected = await range("{}", { "Grpc-Timeout": value });
    assert.equal(rejected.body, `{"code":3,"message":"invalid grpc-timeout: ${value}"}`);
  }
  onRange = (_request, call) => respond(call);
  await range("{}", { "Grpc-Timeout": "99999999H" });
  assert.deepEqual(harness.timers.delaysMs, [], "no timer outlives its call");
});

test("a client disconnect cancels its call", async () => {
  const canceled = new Promise<CancelReason>((resolve) => {
    onRange = (_request, call) => {
      call.onCancel(resolve);
      connection.socket.destroy();
    };
  });
  const connection = harness.open(
    "POST /v3/kv/range HTTP/1.1\r\nHost: a\r\nContent-Length: 2\r\n\r\n{}",
  );
  const handled = route(`${KV}/Range`).handled[GrpcStatus.Canceled]!;
  assert.equal(await canceled, "closed");
  assert.equal(route(`${KV}/Range`).handled[GrpcStatus.Canceled], handled + 1);
});

test("the message size limit is exact and uses grpc-go's error message", async () => {
  onRange = (_request, call) => respond(call);
  const body = (keyBytes: number): string =>
    JSON.stringify({ key: Buffer.alloc(keyBytes, 1).toString("base64") });
  // The key's tag and length take four bytes.
  assert.equal((await range(body(2_097_148))).status, 200);
  const tooLarge = await range(body(2_097_149));
  assert.equal(tooLarge.status, 429);
  assert.equal(
    tooLarge.body,
    '{"code":8,"message":"grpc: received message larger than max (2097153 vs. 2097152)"}',
  );
});

test("an oversized JSON value is rejected while it is still arriving", async () => {
  const connection = harness.open(chunkedHead("/v3/kv/range"));
  const part = `${"z".repeat(1 << 20)}`;
  connection.socket.write(chunk('{"x":"'));
  let hasResponded = false;
  void connection.until(/HTTP\/1\.1 429/).then(() => {
    hasResponded = true;
  });
  for (let i = 0; i < 40 && !hasResponded; i++) {
    await new Promise((resolve) => connection.socket.write(chunk(part), resolve));
    await turn();
  }
  await connection.until(/larger than max \(\d+ vs\. 17825792\)/);
  await connection.closed;
});

test("a handler that throws is a 500 and is reported", async () => {
  onRange = () => {
    throw new Error("bug");
  };
  const failed = await range("{}");
  assert.equal(failed.status, 500);
  assert.equal(failed.body, '{"code":13,"message":"internal error"}');
  assert.match(harness.logLines.at(-1)!, /"msg":"gRPC handler failed".*"error":"bug"/);
});

test("calls and message bytes are counted as for gRPC", async () => {
  const { started, messagesReceived, messagesSent } = route(`${KV}/Range`);
  const ok = route(`${KV}/Range`).handled[0]!;
  const gateway = harness.edges.gateway!;
  const received = gateway.messageBytesReceived;
  const sent = gateway.messageBytesSent;
  onRange = (_request, call) => respond(call);
  await range('{"key":"YQ=="}');
  await range("bad");
  const counted = route(`${KV}/Range`);
  assert.equal(counted.started, started + 2);
  assert.equal(counted.messagesReceived, messagesReceived + 1);
  assert.equal(counted.messagesSent, messagesSent + 1);
  assert.equal(counted.handled[0], ok + 1);
  assert.equal(gateway.messageBytesReceived, received + 3);
  assert.equal(gateway.messageBytesSent, sent + 2);
});

test("a large response is sent in chunks and matches the unchunked encoding", async () => {
  const kvs = Array.from({ length: 3000 }, (_unused, i) => ({
    key: Buffer.from(`key-${i}`),
    value: new Uint8Array(300).fill(i),
    modRevision: i + 1,
  }));
  const header = etcdserverpb.encodeRangeResponse({ header: { revision: 9 } });
  const body = etcdserverpb.encodeRangeResponse({ kvs, more: true, count: 3000 });
  onRange = (_request, call) => call.respondJoined(header, body);
  const result = await range("{}");
  assert.equal(headerOf(result, "transfer-encoding"), "chunked");
  const parsed = JSON.parse(result.body) as { kvs: { key: string }[]; count: string };
  assert.equal(parsed.kvs.length, 3000);
  assert.equal(Buffer.from(parsed.kvs[2999]!.key, "base64").toString(), "key-2999");
  const json = protoToJson(
    gatewayMethods.get("/v3/kv/range")!.response,
    concatBytes([header, body]),
  );
  assert.equal(result.body, json);
});

test("a large unary response is one HTTP chunk, even if it is produced in parts", async () => {
  const kvs = Array(400).fill({ value: new Uint8Array(1000) });
  const part = etcdserverpb.encodeRangeResponse({ kvs });
  for (const isInParts of [false, true]) {
    onRange = (_request, call) => {
      if (!isInParts) return call.respond(concatBytes([part, part]));
      call.respondInParts(2 * part.length);
      call.respondPart(part);
      call.respondPart(part);
    };
    const connection = harness.open(`${chunkedHead("/v3/kv/range")}${chunk("{}")}0\r\n\r\n`);
    await connection.until(/\r\n0\r\n\r\n$/);
    connection.socket.destroy();
    const [, firstChunk] = connection.text.split("\r\n\r\n")[1]!.split("\r\n");
    assert.equal(JSON.parse(firstChunk!).kvs.length, 2 * kvs.length);
  }
});

test("a large watch message is one HTTP chunk", async () => {
  const events = Array(400).fill({ kv: { value: new Uint8Array(1000) } });
  onWatch = (call) => {
    call.send(etcdserverpb.encodeWatchResponse({ events }));
    call.end();
  };
  const connection = harness.open(`${chunkedHead("/v3/watch")}${chunk("{}")}0\r\n\r\n`);
  await connection.until(/\r\n0\r\n\r\n$/);
  connection.socket.destroy();
  const [, firstChunk] = connection.text.split("\r\n\r\n")[1]!.split("\r\n");
  assert.equal(JSON.parse(firstChunk!).result.events.length, events.length);
});

test("a large watch message is not buffered if the protocol has no HTTP chunks", async () => {
  const events = Array(400).fill({ kv: { value: new Uint8Array(1000) } });
  onWatch = (call) => {
    call.send(etcdserverpb.encodeWatchResponse({ events }));
    call.end();
  };
  let hasEnded = false;
  let writes = 0;
  const exchange: Partial<HttpExchange> = {
    method: "POST",
    headers: [],
    header: () => undefined,
    setHeader: () => {},
    onGone: () => {},
    onDrain: () => {},
    readBody(reader) {
      reader.onChunk(Buffer.from("{}"));
      reader.onEnd();
    },
    begin: () => {},
    write(data) {
      if (data.length > 0) writes++;
      return true;
    },
    end() {
      hasEnded = true;
    },
  };
  harness.edges.gateway!.handle(exchange as HttpExchange, "/v3/watch");
  while (!hasEnded) await turn();
  assert.ok(writes > 1, `${writes} writes`);
});

test("watch messages that are sent together are separate HTTP chunks", async () => {
  onWatch = (call) => {
    for (const watchId of [1n, 2n, 3n]) call.send(etcdserverpb.encodeWatchResponse({ watchId }));
    call.end();
  };
  const connection = harness.open(`${chunkedHead("/v3/watch")}${chunk("{}")}0\r\n\r\n`);
  await connection.until(/\r\n0\r\n\r\n$/);
  connection.socket.destroy();
  const chunks = [1, 2, 3].map((id) => chunk(`{"result":{"watch_id":"${id}"}}\n`));
  assert.equal(connection.text.split("\r\n\r\n")[1], `${chunks.join("")}0`);
});

test("a large event is encoded incrementally, followed in order by later events and the end of the stream", async () => {
  const long = { events: [{ kv: { value: new Uint8Array(1_000_000).fill(7) } }] };
  const messages = [long, { watchId: 1n }, long, { watchId: 2n }].map((response) =>
    etcdserverpb.encodeWatchResponse(response),
  );
  let hasCapacity: boolean[] = [];
  onWatch = (call) => {
    call.onMessage(() => {
      hasCapacity = messages.map((message) => {
        const own = message.slice();
        const response = call.send(own);
        // The caller may reuse the buffer once send() returns.
        own.fill(0xff);
        return response;
      });
      call.end();
    });
  };
  const result = await harness.post("/v3/watch", "{}");
  assert.deepEqual(hasCapacity, [false, false, false, false]);
  const { response } = gatewayMethods.get("/v3/watch")!;
  const lines = messages.map((message) => `{"result":${protoToJson(response, message)}}\n`);
  assert.equal(result.body, lines.join(""));
});

test("a large body is parsed over several event-loop iterations, even if fully available", async () => {
  const value = Buffer.alloc(1_000_000, 5);
  const body = Buffer.from(JSON.stringify({ key: value.toString("base64") }));
  const chunksOfTurns: number[] = [];
  let reader: BodyReader | null = null;
  let isPaused = false;
  let nextByte = 0;
  const read = (): void => {
    chunksOfTurns.push(0);
    while (!isPaused && nextByte < body.length) {
      chunksOfTurns[chunksOfTurns.length - 1]!++;
      reader!.onChunk(body.subarray(nextByte, (nextByte += 64 * 1024)));
    }
    if (!isPaused) reader!.onEnd();
  };
  const exchange: Partial<HttpExchange> = {
    method: "POST",
    headers: [],
    remoteAddress: "a",
    isConversation: false,
    header: () => undefined,
    setHeader: () => {},
    onGone: () => {},
    onDrain: () => {},
    readBody: (given) => {
      reader = given;
      read();
    },
    pauseBody: () => {
      isPaused = true;
    },
    resumeBody: () => {
      isPaused = false;
      read();
    },
    respond: () => {},
  };
  let hasResponded = false;
  onRange = (request, call) => {
    assert.deepEqual(Buffer.from(etcdserverpb.decodeRangeRequest(request).key), value);
    respond(call);
    hasResponded = true;
  };
  harness.edges.gateway!.handle(exchange as HttpExchange, "/v3/kv/range");
  while (!hasResponded) await turn();
  assert.ok(Math.max(...chunksOfTurns) <= 2, `chunks of each turn: ${chunksOfTurns}`);
});

test("a client disconnect stops the encoding of a large response", async () => {
  const kvs = Array.from({ length: 200 }, () => ({ value: new Uint8Array(100_000) }));
  const body = etcdserverpb.encodeRangeResponse({ kvs });
  onRange = (_request, call) => call.respond(body);
  const connection = harness.open(
    "POST /v3/kv/range HTTP/1.1\r\nHost: a\r\nContent-Length: 2\r\n\r\n{}",
  );
  await connection.until(/Transfer-Encoding: chunked/);
  connection.socket.pause();
  while (!harness.timers.delaysMs.includes(60_000)) await turn();
  connection.socket.destroy();
  while (harness.timers.delaysMs.length > 0) await turn();
});

test("server streams send one result per line, send headers with the first, and finish with the call", async () => {
  onSnapshot = (_request, call) => {
    call.send(etcdserverpb.encodeSnapshotResponse({ blob: Buffer.from("ab"), remainingBytes: 2 }));
    call.send(etcdserverpb.encodeSnapshotResponse({ blob: Buffer.from("cd"), version: "<3>" }));
    call.end();
  };
  const result = await harness.post("/v3/maintenance/snapshot", "{}");
  assert.equal(result.status, 200);
  assert.equal(headerOf(result, "transfer-encoding"), "chunked");
  assert.equal(headerOf(result, "content-type"), "application/json");
  assert.equal(
    result.body,
    '{"result":{"remaining_bytes":"2","blob":"YWI="}}\n' +
      '{"result":{"blob":"Y2Q=","version":"\\u003c3\\u003e"}}\n',
  );
});

test("a stream error sets the HTTP status before the first message, and is only an error line after it", async () => {
  onSnapshot = (_request, call) => call.fail(7, "etcdserver: permission denied <x>");
  const early = await harness.post("/v3/maintenance/snapshot", "{}");
  assert.equal(early.status, 403);
  const line = '{"error":{"code":7,"message":"etcdserver: permission denied \\u003cx\\u003e"}}\n';
  assert.equal(early.body, line);
  onSnapshot = (_request, call) => {
    call.send(new Uint8Array(0));
    call.fail(7, "etcdserver: permission denied <x>");
  };
  const lateError = await harness.post("/v3/maintenance/snapshot", "{}");
  assert.equal(lateError.status, 200);
  assert.equal(lateError.body, `{"result":{}}\n${line}`);
  onSnapshot = (_request, call) => call.end();
  const empty = await harness.post("/v3/maintenance/snapshot", "{}");
  assert.equal(`${empty.status}${empty.body}`, "200");
});

test("bidirectional: a body carries several values, and the stream stays open after the half-close", async () => {
  const keys: string[] = [];
  let halfClosed = 0;
  let reason: CancelReason | null = null;
  let stream: StreamCall | null = null;
  onWatch = (call) => {
    stream = call;
    call.onMessage((bytes) => {
      const { createRequest } = etcdserverpb.decodeWatchRequest(bytes);
      keys.push(Buffer.from(createRequest!.key).toString());
    });
    call.onHalfClose(() => {
      halfClosed++;
    });
    call.onCancel((why) => {
      reason = why;
    });
  };
  const body =
    '{"create_request":{"key":"YQ=="}}{"createRequest":{"key":"Yg=="}}\n {"create_request":{"key":"Yw=="}}';
  const connection = harness.open(
    `POST /v3/watch HTTP/1.1\r\nHost: a\r\nContent-Length: ${body.length}\r\n\r\n${body}`,
  );
  while (halfClosed === 0) await turn();
  assert.deepEqual(keys, ["a", "b", "c"]);
  assert.equal(connection.text, "", "headers are sent with the first message");
  stream!.send(etcdserverpb.encodeWatchResponse({ created: true }));
  await connection.until(/\{"result":\{"created":true\}\}\n/);
  stream!.send(etcdserverpb.encodeWatchResponse({ watchId: -1n }));
  await connection.until(/\{"result":\{"watch_id":"-1"\}\}\n/);
  assert.match(connection.text, /^HTTP\/1\.1 200 OK\r\n.*Transfer-Encoding: chunked/s);
  connection.socket.destroy();
  while (reason === null) await turn();
  assert.equal(reason, "closed");
  assert.equal(halfClosed, 1);
  assert.equal(stream!.isOpen, false);
  assert.equal(stream!.send(new Uint8Array(0)), true, "send() on a closed stream is a no-op");
});

test("bidirectional: many messages in one chunk are delivered in order over several event-loop iterations", async () => {
  const seen: number[] = [];
  const seenBefore: number[] = [];
  const count = (): void => {
    seenBefore.push(seen.length);
    if (seen.length < 1000) setImmediate(count);
  };
  onWatch = (call) => {
    setImmediate(count);
    call.onMessage((bytes) => {
      const { createRequest } = etcdserverpb.decodeWatchRequest(bytes);
      seen.push(Number(createRequest!.watchId));
    });
    call.onHalfClose(() => call.end());
  };
  const expected = Array.from({ length: 1000 }, (_, i) => i + 1);
  const body = expected.map((id) => `{"create_request":{"watch_id":${id}}}`).join("");
  await harness.post("/v3/watch", body);
  assert.deepEqual(seen, expected);
  const steps = seenBefore.map((total, i) => total - (seenBefore[i - 1] ?? 0));
  assert.ok(Math.max(...steps) <= 256, `messages of each turn: ${steps}`);
});

test("bidirectional: the next request is served even if the call finished in the middle of a long body", async () => {
  const body = '{"progress_request":{}}'.repeat(20_000);
  const head = `POST /v3/watch HTTP/1.1\r\nHost: a\r\nContent-Length: ${body.length}\r\n\r\n`;
  for (const isPaused of [false, true]) {
    onWatch = (call) => {
      if (isPaused) call.pauseReading();
      setImmediate(() => call.end());
    };
    const connection = harness.open(`${head}${body}GET /livez HTTP/1.1\r\nHost: a\r\n\r\n`);
    await connection.until(/ok\n$/);
    connection.socket.destroy();
  }
});

test("bidirectional: messages are delivered on arrival, and queued while reading is paused", async () => {
  const ids: number[] = [];
  let stream: StreamCall | null = null;
  onWatch = (call) => {
    stream = call;
    call.onMessage((bytes) => {
      ids.push(etcdserverpb.decodeWatchRequest(bytes).cancelRequest?.watchId === 1n ? 1 : 2);
      call.pauseReading();
    });
    call.onHalfClose(() => ids.push(0));
  };
  const one = '{"cancel_request":{"watch_id":1}}';
  const two = '{"cancel_request":{"watch_id":2}}';
  const connection = harness.open(chunkedHead("/v3/watch") + chunk(one.slice(0, 9)));
  await turn();
  connection.socket.write(chunk(`${one.slice(9)}${two}${one}`));
  while (ids.length === 0) await turn();
  await turn();
  assert.deepEqual(ids, [1]);
  stream!.resumeReading();
  assert.deepEqual(ids, [1, 2]);
  connection.socket.write("0\r\n\r\n");
  for (let i = 0; i < 5; i++) await turn();
  assert.deepEqual(ids, [1, 2]);
  stream!.resumeReading();
  assert.deepEqual(ids, [1, 2, 1]);
  stream!.resumeReading();
  while (ids.length === 3) await turn();
  assert.deepEqual(ids, [1, 2, 1, 0]);
  stream!.end();
  await connection.until(/0\r\n\r\n$/);
  connection.socket.destroy();
});

test("bidirectional: a malformed or missing first value is a 400, and a malformed later one is a half-close", async () => {
  const first = await harness.post("/v3/watch", "{bad");
  assert.equal(first.status, 400);
  assert.match(first.body, /^\{"error":\{"code":3,"message":"invalid character 'b' looking/);
  assert.equal((await harness.post("/v3/watch", "")).status, 400);
  let halfClosed = false;
  onWatch = (call) => {
    call.onHalfClose(() => {
      halfClosed = true;
      call.end();
    });
  };
  const later = await harness.post("/v3/watch", "{} {bad");
  assert.equal(`${later.status}${later.body}`, "200");
  assert.equal(halfClosed, true);
});

test("bidirectional: the handler is notified if a later message is rejected", async () => {
  const canceled = new Promise<CancelReason>((resolve) => {
    onWatch = (call) => call.onCancel(resolve);
  });
  const key = Buffer.alloc(2 ** 21).toString("base64");
  const rejected = await harness.post("/v3/watch", `{}{"create_request":{"key":"${key}"}}`);
  assert.match(rejected.body, /received message larger than max/);
  assert.equal(await canceled, "closed");
});

test("a client that does not read causes backpressure and is eventually disconnected", async () => {
  let stream: StreamCall | null = null;
  let drains = 0;
  let reason: CancelReason | null = null;
  onSnapshot = (_request, call) => {
    stream = call;
    call.onDrain(() => drains++);
    call.onCancel((why) => {
      reason = why;
    });
  };
  const connection = harness.open(
    "POST /v3/maintenance/snapshot HTTP/1.1\r\nHost: a\r\nContent-Length: 2\r\n\r\n{}",
  );
  while (stream === null) await turn();
  const call = stream as StreamCall;
  connection.socket.pause();
  const block = etcdserverpb.encodeSnapshotResponse({ blob: new Uint8Array(200_000) });
  let sends = 0;
  const fill = async (): Promise<void> => {
    while (call.send(block)) {
      assert.ok(++sends < 200, "the socket never applied backpressure");
      await turn();
    }
  };
  await fill();
  assert.ok(call.bufferedBytes > 512 * 1024);
  assert.deepEqual(harness.timers.delaysMs, [60_000]);
  connection.socket.resume();
  while (drains === 0) await turn();
  assert.deepEqual(harness.timers.delaysMs, [], "progress cancels the timeout");
  connection.socket.pause();
  await fill();
  // The kernel may accept more bytes before the first timeout, so repeat until the call is
  // canceled.
  while (reason === null) {
    harness.timers.fire(60_000);
    await turn();
  }
  assert.equal(reason, "closed");
  connection.socket.destroy();
});

test("a client that reads slowly but steadily is not disconnected", async () => {
  let reason: string | null = null;
  onSnapshot = (_request, call) => {
    call.onCancel((why) => {
      reason = why;
    });
    // This is a single write, because strings, unlike bytes fields, are not split into chunks.
    call.send(etcdserverpb.encodeSnapshotResponse({ version: "v".repeat(24 << 20) }));
  };
  const connection = harness.open(
    "POST /v3/maintenance/snapshot HTTP/1.1\r\nHost: a\r\nContent-Length: 2\r\n\r\n{}",
  );
  let receivedBytes = 0;
  const { socket } = connection;
  // Read only part of the response, so that the remainder is more than the kernel can buffer.
  while (receivedBytes < 4 << 20) receivedBytes += (await once(socket, "data"))[0].length;
  socket.pause();
  harness.timers.fire(60_000);
  await turn();
  assert.equal(reason, null);
  assert.deepEqual(harness.timers.delaysMs, [60_000]);
  socket.destroy();
});

test("a response that finishes under backpressure does not close the connection later", async () => {
  onSnapshot = (_request, call) => {
    const block = etcdserverpb.encodeSnapshotResponse({ version: "v".repeat(900_000) });
    assert.equal(call.send(block), false);
    call.end();
  };
  const request =
    "POST /v3/maintenance/snapshot HTTP/1.1\r\nHost: a\r\nContent-Length: 2\r\n\r\n{}";
  const connection = harness.open(request);
  await connection.until(/0\r\n\r\n$/);
  harness.timers.fire(60_000);
  connection.text = "";
  connection.socket.write("GET /livez HTTP/1.1\r\nHost: a\r\n\r\n");
  await connection.until(/ok\n$/);
  connection.socket.destroy();
});

test("a stalled request body closes the connection", async () => {
  const connection = harness.open(chunkedHead("/v3/kv/range") + chunk('{"key":'));
  while (!harness.timers.delaysMs.includes(30_000)) await turn();
  await turn();
  harness.timers.fire(30_000);
  await connection.closed;
  assert.equal(connection.text, "");
});

test("a disconnect releases the memory of a partly joined response", async (t) => {
  const release = t.mock.method(ChunkJoiner.prototype, "release");
  const part = etcdserverpb.encodeRangeResponse({ kvs: [{ value: new Uint8Array(1000) }] });
  const connection = harness.open(`${chunkedHead("/v3/kv/range")}${chunk("{}")}0\r\n\r\n`);
  await new Promise((resolve) => {
    onRange = (_request, call) => {
      call.onCancel(resolve);
      call.respondInParts(2 * part.length);
      call.respondPart(part);
      connection.socket.destroy();
    };
  });
  assert.equal(release.mock.callCount(), 1);
});

const emptyPost = (path: string) =>
  `POST /v3/${path} HTTP/1.1\r\nHost: a\r\nContent-Length: 2\r\n\r\n{}`;

/** Sends ten ranges that have to wait, then `rest`, and half-closes. Returns the number of responses. */
async function afterSlowRanges(rest: string, onFurther: (call: UnaryCall) => void) {
  let count = 0;
  onRange = (_request, call) => {
    if (++count > 10) onFurther(call);
    else void afterIterations(() => respond(call));
  };
  const connection = harness.open(emptyPost("kv/range").repeat(10) + rest);
  connection.socket.end();
  await connection.closed;
  return connection.text.match(/200 OK/g)?.length;
}

async function afterIterations(callback: () => void): Promise<void> {
  for (let i = 0; i < 5; i++) await new Promise(setImmediate);
  callback();
}

test("a half-close cancels a waiting range only if it is the last request", async () => {
  assert.equal(await afterSlowRanges(emptyPost("kv/range"), respond), 11);
  let canceled: Promise<CancelReason> | undefined;
  const responses = await afterSlowRanges(emptyPost("kv/range"), (call) => {
    canceled = new Promise((resolve) => call.onCancel(resolve));
  });
  assert.equal(responses, 10);
  assert.equal(await canceled, "closed");
});

test("a half-close cancels a watch or a deferred range even if requests follow it", async () => {
  onWatch = () => {};
  assert.equal(await afterSlowRanges(emptyPost("watch") + emptyPost("kv/range"), respond), 10);
  const defer = (call: UnaryCall) => void afterIterations(() => call.markDeferred?.());
  assert.equal(await afterSlowRanges(emptyPost("kv/range").repeat(2), defer), 10);
});

import assert from "node:assert/strict";
import { test } from "node:test";
import { utf8ToBytes } from "@kvorum/base";
import type { SlowCall } from "@kvorum/http2";
import { etcdserverpb } from "@kvorum/proto";
import { Logger } from "@kvorum/telemetry";
import { CallLog, logSlowCall } from "./slow-calls.ts";

const clock = { monotonicMs: () => 0, wallMs: () => Date.UTC(2026, 0, 1) };

function logged(call: Partial<SlowCall>): { [name: string]: unknown } {
  const lines: string[] = [];
  const write = (text: string | Uint8Array): void => {
    lines.push(String(text));
  };
  const log = Logger.create({
    level: "info",
    format: "json",
    sinks: [{ write, flush: () => {}, close: () => {} }],
    clock,
  });
  const request = call.request ?? null;
  logSlowCall(
    {
      path: "/etcdserverpb.KV/Put",
      address: "127.0.0.1:5000",
      durationMs: 301.25,
      request,
      requestBytes: request?.length ?? 0,
      response: null,
      responseBytes: 0,
      ...call,
    },
    log,
    clock,
  );
  assert.equal(lines.length, 1);
  return JSON.parse(lines[0]!);
}

test("CallLog warns about slow calls, and logs every call at debug level", () => {
  const lines: string[] = [];
  const write = (text: string | Uint8Array): void => {
    lines.push((JSON.parse(String(text)) as { level: string }).level);
  };
  const sinks = [{ write, flush: () => {}, close: () => {} }];
  const log = Logger.create({ level: "info", format: "json", sinks, clock });
  const calls = new CallLog(log, clock, 300);
  const ended = (durationMs: number): void => {
    if (durationMs <= calls.overMs) return;
    const path = "/etcdserverpb.Lease/LeaseGrant";
    const nothing = { request: null, requestBytes: 0, response: null, responseBytes: 0 };
    calls.ended({ path, address: "127.0.0.1:5000", durationMs, ...nothing });
  };
  ended(1);
  ended(301);
  log.level = "debug";
  ended(0);
  ended(301);
  log.level = "info";
  ended(1);
  assert.deepEqual(lines, ["warn", "debug", "warn"]);
});

const key = utf8ToBytes("slow-key");

test("logSlowCall() logs the key and value size of a put, as etcd does", () => {
  const request = etcdserverpb.encodePutRequest({ key, value: utf8ToBytes("secret"), lease: 7n });
  const { level, msg, ts: _, caller: __, ...fields } = logged({ request, responseBytes: 28 });
  assert.deepEqual([level, msg], ["warn", "request stats"]);
  assert.deepEqual(fields, {
    "start time": "2025-12-31T23:59:59.698Z",
    "time spent": "301.25ms",
    remote: "127.0.0.1:5000",
    "response type": "/etcdserverpb.KV/Put",
    "request count": 1,
    "request size": 20,
    "response count": 0,
    "response size": 28,
    "request content": 'key:"slow-key" value_size:6 lease:7',
  });
});

test("logSlowCall() counts the results of a range and the executed operations of a transaction", () => {
  const range = logged({
    path: "/etcdserverpb.KV/Range",
    request: etcdserverpb.encodeRangeRequest({ key, limit: 3, sortOrder: 2, keysOnly: true }),
    response: etcdserverpb.encodeRangeResponse({ kvs: [{ key }, { key }], count: 9 }),
  });
  assert.equal(
    range["request content"],
    'key:"slow-key" limit:3 sort_order:DESCEND keys_only:true',
  );
  assert.equal(range["response count"], 2);

  const get = { requestRange: { key } };
  const transaction = {
    path: "/etcdserverpb.KV/Txn",
    request: etcdserverpb.encodeTxnRequest({ success: [get], failure: [get, get] }),
  };
  assert.equal(logged(transaction)["request count"], 2);
  const response = etcdserverpb.encodeTxnResponse({ succeeded: true });
  const done = logged({ ...transaction, response });
  assert.equal(done["request count"], 1);
  assert.match(
    String(done["request content"]),
    /^success:<request_range:<key:"slow-key">> failure:/,
  );
});

test("logSlowCall() logs a truncated request, and omits the request content for other services", () => {
  const whole = etcdserverpb.encodePutRequest({ key, value: new Uint8Array(5000) });
  const put = logged({ request: whole.subarray(0, 1024), requestBytes: whole.length });
  assert.equal(put["request content"], 'key:"slow-key" value_size:5000 ...');
  assert.equal(put["request size"], whole.length);
  const cut = logged({ request: whole.subarray(0, 5), requestBytes: whole.length });
  assert.match(String(cut["request content"]), /\.\.\.$/);

  const other = logged({ path: "/etcdserverpb.Auth/UserAdd", request: utf8ToBytes("password") });
  assert.deepEqual([other["request count"], other["request content"]], [-1, ""]);
});

test("a slow call is not formatted if the sampler discards its line", (t) => {
  const write = t.mock.fn();
  const sinks = [{ write, flush: () => {}, close: () => {} }];
  const log = Logger.create({ level: "info", format: "json", sinks, clock });
  const wallMs = t.mock.fn(clock.wallMs);
  const sizes = { request: null, requestBytes: 0, response: null, responseBytes: 0 };
  const call = { path: "/etcdserverpb.KV/Put", address: "", durationMs: 500, ...sizes };
  for (let i = 0; i < 500; i++) logSlowCall(call, log, { ...clock, wallMs });
  assert.ok(write.mock.callCount() < 500);
  assert.equal(wallMs.mock.callCount(), write.mock.callCount());
});

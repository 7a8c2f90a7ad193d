import assert from "node:assert/strict";
import { test } from "node:test";
import { AuditEvent } from "../event.ts";
import { formatEvent } from "./format.ts";
import { RecordBuffer } from "./record-buffer.ts";

function format(fields: Partial<AuditEvent>): Record<string, unknown> {
  const event = Object.assign(new AuditEvent("grpc", "Put", "write"), { remote: "h:1" }, fields);
  let members = "";
  const buffer = new RecordBuffer((bytes) => {
    members += Buffer.from(bytes).toString();
  });
  formatEvent(event, buffer);
  buffer.finish();
  buffer.flush();
  return JSON.parse(`{${members.slice(1)}}`);
}

test("a record never repeats the caller or method of the connection's previous request", () => {
  const plain = {
    auth: "none",
    remote: "h:1",
    api: "grpc",
    method: "Put",
    verb: "write",
    code: "OK",
  };
  const long = "u".repeat(4096);
  const cases: [Partial<AuditEvent>, object][] = [
    [{ principal: { user: "alice", auth: "none" } }, { user: "alice" }],
    [{ principal: { user: "", auth: "token" } }, { auth: "token" }],
    [{ principal: { user: `${long}u`, auth: "none" } }, { user: long, truncated: true }],
    [{ claimedUser: "bob" }, { claimed_user: "bob" }],
    [{ remote: "h:2" }, { remote: "h:2" }],
    [{ agent: 'a"\u2028\xe9' }, { agent: 'a"\u2028\xe9' }],
    [{ api: "gateway" }, { api: "gateway" }],
    [{ method: "Txn" }, { method: "Txn" }],
    [{ verb: "read" }, { verb: "read" }],
  ];
  for (const [fields, expected] of cases) {
    assert.deepEqual(format({}), plain);
    for (let i = 0; i < 2; i++) assert.deepEqual(format(fields), { ...plain, ...expected });
  }
});

test("keys are text if they are UTF-8, and base64 otherwise", () => {
  const record = format({ key: "\xc3\xa9\n", rangeEnd: "a\xff", durationMs: 12.049 });
  assert.equal(record["key"], "\xe9\n");
  assert.equal(record["range_end"], undefined);
  assert.equal(record["range_end_base64"], "Yf8=");
  assert.equal(record["duration_ms"], 12.05);
});

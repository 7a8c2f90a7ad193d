/** Tests writes that wait for the memory budget. An abandoned write could overwrite a newer one. */

import assert from "node:assert/strict";
import { once } from "node:events";
import { type TestContext, test } from "node:test";
import { until } from "@kvorum/base/testing";
import { WebSocket } from "ws";
import { Harness } from "../testing/gateway-harness.ts";

const LIMIT_BYTES = 64 << 20;
const BODY = JSON.stringify({ key: "YQ==", value: "AAAA".repeat(6000) });
const TAIL_BYTES = 10;

const put = (body: string): string =>
  `POST /v3/kv/put HTTP/1.1\r\nHost: a\r\nContent-Length: ${body.length}\r\n\r\n${body}`;

async function startWithFullBudget(t: TestContext) {
  const harness = await Harness.start({}, LIMIT_BYTES);
  t.after(() => harness.stop());
  const { requests, waitingUploads } = harness.buffers;
  const holder = { remoteAddress: "", budgetedBytes: LIMIT_BYTES, progress: null, evict() {} };
  requests.update(holder);
  const inReserve = { ...holder, budgetedBytes: LIMIT_BYTES / 32 };
  assert.ok(requests.admits(inReserve, { kind: "sized", bytes: BODY.length }));
  requests.update(inReserve);
  const puts: number[] = [];
  harness.routes.unary("/etcdserverpb.KV/Put", (request, call) => {
    puts.push(request.length);
    call.respond(new Uint8Array(0));
  });
  const waiting = () => until(() => waitingUploads.heldBytes > 0);
  return { harness, puts, waiting, release: () => requests.remove(holder) };
}

test("a write runs after its wait, and so does a pipelined write", async (t) => {
  const { harness, puts, waiting, release } = await startWithFullBudget(t);
  const client = harness.open(put(BODY).slice(0, -TAIL_BYTES));
  await waiting();
  client.socket.write(BODY.slice(-TAIL_BYTES) + put("{}"));
  release();
  await client.until(/200 OK.*200 OK/s);
  assert.deepEqual(puts, [18_007, 0]);
});

for (const [name, pipelined] of [
  ["write", ""],
  ["pipeline", put("{}")],
]) {
  test(`a waiting ${name} is rejected if its client closes the connection`, async (t) => {
    const { harness, puts, waiting, release } = await startWithFullBudget(t);
    const client = harness.open(put(BODY).slice(0, -TAIL_BYTES));
    await waiting();
    await once(client.socket.end(BODY.slice(-TAIL_BYTES) + pipelined), "finish");
    release();
    await client.closed;
    assert.match(client.text, /^HTTP\/1\.1 429 /);
    assert.deepEqual(puts, []);
  });
}

for (const closes of [false, true]) {
  test(`a waiting write ${closes ? "is dropped if its WebSocket closes" : "runs if its WebSocket stays open"}`, async (t) => {
    const { harness, puts, waiting, release } = await startWithFullBudget(t);
    const client = new WebSocket(`ws://127.0.0.1:${harness.ports.client}/v3/kv/put`);
    await once(client, "open");
    client.send(BODY.slice(0, -TAIL_BYTES), { fin: false });
    await waiting();
    client.send(BODY.slice(-TAIL_BYTES));
    if (closes) client.close();
    release();
    await once(client, "close");
    assert.equal(puts.length, closes ? 0 : 1);
  });
}

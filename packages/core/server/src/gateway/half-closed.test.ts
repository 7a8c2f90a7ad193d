/** Tests clients that half-close the connection after sending the request. */

import assert from "node:assert/strict";
import { test } from "node:test";
import type { UnaryCall } from "@kvorum/http2";
import { Harness } from "../testing/gateway-harness.ts";

test("a half-closed client gets the response to a write, but is removed from a lock's queue", async () => {
  const harness = await Harness.start();
  try {
    const put = new Promise<UnaryCall>((resolve) => {
      harness.routes.unary("/etcdserverpb.KV/Put", (_request, call) => resolve(call));
    });
    const left = new Promise<string>((resolve) => {
      harness.routes.unary("/v3lockpb.Lock/Lock", (_request, call) => call.onCancel(resolve));
    });
    const sendRequest = (path: string) => {
      const client = harness.open(
        `POST ${path} HTTP/1.1\r\nHost: a\r\nContent-Length: 2\r\n\r\n{}`,
      );
      client.socket.end();
      return client;
    };
    const writer = sendRequest("/v3/kv/put");
    const call = await put;
    sendRequest("/v3/lock/lock");
    assert.equal(await left, "closed");
    call.respond(new Uint8Array(0));
    await writer.closed;
    assert.match(writer.text, /^HTTP\/1\.1 200 OK\r\n.*\{\}$/s);
  } finally {
    await harness.stop();
  }
});

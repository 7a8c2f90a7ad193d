import assert from "node:assert/strict";
import { once } from "node:events";
import { connect } from "node:net";
import { text } from "node:stream/consumers";
import { test } from "node:test";
import { MemoryServer } from "../testing/memory-server.ts";

test("a stopping member fails a v2 watch instead of completing it without an event", async (t) => {
  const server = await new MemoryServer(t).start();
  const watch = await fetch(`${server.url}/v2/keys/k?wait=true`);
  assert.equal(watch.status, 200);
  await Promise.all([assert.rejects(watch.text(), /terminated/), server.start()]);
});

test("a stopping member completes a proxied v2 watch, so that the client retries at the proxy", async (t) => {
  const server = await new MemoryServer(t).start();
  const headers = { "X-Forwarded-For": "192.0.2.1" };
  const watch = await fetch(`${server.url}/v2/keys/k?wait=true`, { headers });
  const [body] = await Promise.all([watch.text(), server.start()]);
  assert.equal(body, "");
});

test("a stopping member completes a v2 watch over HTTP/1.0, which nginx uses by default", async (t) => {
  const server = await new MemoryServer(t).start();
  const socket = connect(Number(new URL(server.url).port), "127.0.0.1");
  socket.write("GET /v2/keys/k?wait=true HTTP/1.0\r\n\r\n");
  await once(socket, "readable");
  const [response] = await Promise.all([text(socket).catch(String), server.start()]);
  assert.match(response, /^HTTP\/1.1 200 OK\r\n.*\r\n\r\n$/s);
});

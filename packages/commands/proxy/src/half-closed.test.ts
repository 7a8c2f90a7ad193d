import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer as createHttpServer, type ServerResponse } from "node:http";
import { type AddressInfo, connect, createServer } from "node:net";
import { text } from "node:stream/consumers";
import { test } from "node:test";
import { serveRequests } from "./half-closed.ts";

test("a half-closed client gets the response to a write, but long-lived responses are closed", async (t) => {
  const waiting: ServerResponse[] = [];
  const server = createHttpServer();
  serveRequests(server, (request, response) => {
    if (request.method === "PUT") waiting.push(response);
    else response.writeHead(200).flushHeaders();
  });
  // Pass sockets to the HTTP server, as the proxy's listener does.
  const listeners = createServer((socket) => void server.emit("connection", socket));
  listeners.listen(0, "127.0.0.1");
  await once(listeners, "listening");
  t.after(() => listeners.close());
  const { port } = listeners.address() as AddressInfo;
  const send = (request: string): Promise<string> => {
    const socket = connect({ port, host: "127.0.0.1", allowHalfOpen: true });
    socket.end(`${request} HTTP/1.1\r\nHost: a\r\n\r\n`);
    const response = text(socket);
    void response.finally(() => socket.destroy());
    return response;
  };
  const written = send("PUT /v2/keys/a?value=1");
  while (waiting.length === 0) await once(server, "request");
  // These requests are cancelled when their clients half-close. The client of the write request
  // half-closed before them.
  await send("GET /v2/keys/a?wait=true");
  await send("POST http://a/v3/watch");
  await send("GET /api/v1/watch?key=a");
  await send("POST /api/v1/locks/a?wait=1m");
  waiting[0]!.end("done");
  assert.match(await written, /^HTTP\/1\.1 200 OK\r\n.*done/s);
});

test("pipelined requests run one at a time", async (t) => {
  const server = createHttpServer().listen(0, "127.0.0.1");
  t.after(() => server.close());
  let started = 0;
  serveRequests(server, (_request, response) => {
    started++;
    setImmediate(() => response.end(`<${started}>`));
  });
  await once(server, "listening");
  const socket = connect((server.address() as AddressInfo).port, "127.0.0.1");
  const responses = await text(socket.end("PUT / HTTP/1.1\r\nHost: a\r\n\r\n".repeat(100)));
  const expected = Array.from({ length: 100 }, (_, i) => `<${i + 1}>`);
  assert.deepEqual(responses.match(/<\d+>/g), expected);
});

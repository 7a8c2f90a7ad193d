/** Each test fails if its hook has no effect on the running version of Node.js. */

import assert from "node:assert/strict";
import { once } from "node:events";
import { fstatSync, writeSync } from "node:fs";
import { createServer as createHttpServer } from "node:http";
import { type AddressInfo, connect, createServer, type Server, type Socket } from "node:net";
import { text } from "node:stream/consumers";
import { type TestContext, test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { connect as connectTls, createServer as createTlsServer, TLSSocket } from "node:tls";
import {
  allowHttpHalfOpen,
  closeDescriptor,
  descriptorOf,
  hasReceivedEnd,
  latin1Slice,
  listeningDescriptorOf,
  overrideHttpClose,
  rawSocketOf,
  readIntoBuffer,
  restartReading,
  resumeHttpSocket,
  setReadableHighWaterMark,
  stopReading,
  takenBytes,
  transportDescriptorOf,
  writeUnqueued,
} from "./node-internals.ts";

async function connection(t: TestContext, server: Server = createServer()) {
  await once(server.listen(0, "127.0.0.1"), "listening");
  const client = connect((server.address() as AddressInfo).port, "127.0.0.1");
  const [socket] = (await once(server, "connection")) as [Socket];
  t.after(() => {
    client.destroy();
    socket.destroy();
    server.close();
  });
  return { client, socket };
}

test("latin1Slice works on a plain Uint8Array", () => {
  const bytes = new Uint8Array(6).subarray(1);
  bytes.set([0x61, 0xff, 0, 0x62], 1);
  assert.deepEqual([...bytes], [0, 97, 255, 0, 98]);
  assert.equal(latin1Slice.call(bytes, 1, 4), "a\xff\0");
});

test("readIntoBuffer() delivers every read in the buffer and emits no data event", async (t) => {
  const { client, socket } = await connection(t);
  const buffer = Buffer.alloc(4);
  const reads: string[] = [];
  const onRead = (length: number): void => void reads.push(buffer.toString("latin1", 0, length));
  assert.equal(readIntoBuffer(socket, buffer, onRead), true);
  socket.on("data", (chunk) => reads.push(`data event: ${chunk}`));
  client.end("0123456789");
  await once(socket, "end");
  assert.deepEqual(reads, ["0123", "4567", "89"]);
});

test("writeUnqueued() completes a short write synchronously", async (t) => {
  const { client, socket } = await connection(t);
  const results: unknown[] = [];
  writeUnqueued(socket, new Uint8Array([104, 105]), (error) => results.push(error ?? null));
  assert.deepEqual(results, [null]);
  socket.end();
  assert.equal(await text(client), "hi");
});

test("descriptorOf() reports a writable descriptor until the socket is destroyed", async (t) => {
  const { client, socket } = await connection(t);
  const descriptor = descriptorOf(socket);
  assert.equal(writeSync(descriptor(), "hi"), 2);
  socket.destroy();
  assert.equal(descriptor(), -1);
  assert.equal(await text(client), "hi");
});

test("takenBytes() shows the progress of a write that has not completed", async (t) => {
  const { client, socket } = await connection(t);
  const bytes = Buffer.alloc(64 << 20);
  socket.write(bytes);
  const before = takenBytes(socket);
  assert.ok(before > 0 && before < bytes.length, `${before} bytes`);
  client.resume();
  while (socket.writableLength > 0) await setImmediate();
  assert.equal(takenBytes(socket), bytes.length);
});

test("takenBytes() shows the progress of a TLS write that has not completed", async (t) => {
  const { client, socket } = await connection(t);
  const psk = Buffer.alloc(32, 1);
  const server = createTlsServer({ pskCallback: () => psk, ciphers: "PSK" });
  server.emit("connection", socket);
  const reader = connectTls({
    socket: client,
    ciphers: "PSK",
    pskCallback: () => ({ psk, identity: "reader" }),
    checkServerIdentity: () => undefined,
  });
  const [secure] = (await once(server, "secureConnection")) as [TLSSocket];
  const bytes = Buffer.alloc(64 << 20);
  secure.write(bytes);
  let readBytes = 0;
  for await (const chunk of reader.iterator({ destroyOnReturn: false })) {
    readBytes += (chunk as Buffer).length;
    if (readBytes > 1 << 20) break;
  }
  const taken = takenBytes(secure);
  // Closing the raw sockets first would fail the pending write with an error event.
  secure.destroy();
  reader.destroy();
  assert.ok(taken >= readBytes && taken < bytes.length, `${taken} bytes`);
});

test("setReadableHighWaterMark() leaves the mark for writes unchanged", async (t) => {
  const { socket } = await connection(t);
  const before = socket.writableHighWaterMark;
  setReadableHighWaterMark(socket, 123);
  assert.deepEqual([socket.readableHighWaterMark, socket.writableHighWaterMark], [123, before]);
});

test("stopReading() leaves further input in the kernel until restartReading()", async (t) => {
  const { client, socket } = await connection(t);
  socket.on("data", () => stopReading(socket));
  client.on("error", () => {}).write("a");
  await once(socket, "data");
  await new Promise((resolve) => client.setNoDelay().write("b", resolve));
  for (let i = 0; i < 10; i++) await setImmediate();
  assert.equal(socket.bytesRead, 1);
  restartReading(socket);
  assert.equal(String(await once(socket, "data")), "b");
});

test("rawSocketOf() returns the connection below a TLS socket", async (t) => {
  const { client, socket } = await connection(t);
  const server = createTlsServer();
  server.emit("connection", socket);
  client.on("error", () => {});
  client.write("this is not a TLS handshake");
  const [, secure] = (await once(server, "tlsClientError")) as [Error, TLSSocket];
  assert.equal(rawSocketOf(secure), socket);
});

test("closeDescriptor() closes the connection, but not the socket", async (t) => {
  const { client, socket } = await connection(t);
  closeDescriptor(socket);
  await once(client.resume(), "end");
  assert.deepEqual([socket.destroyed, transportDescriptorOf(socket)], [false, -1]);
  await once(socket.destroy(), "close");
});

test("listeningDescriptorOf() reports a socket until the server is closed", async () => {
  const server = createServer();
  await once(server.listen(0, "127.0.0.1"), "listening");
  const isSocket = fstatSync(listeningDescriptorOf(server)).isSocket();
  server.close();
  assert.ok(isSocket);
  assert.equal(listeningDescriptorOf(server), -1);
});

test("transportDescriptorOf() reports the descriptor that bypasses TLS", async (t) => {
  const { client, socket } = await connection(t);
  const secure = new TLSSocket(socket, { isServer: true });
  writeSync(transportDescriptorOf(secure), "plain");
  assert.equal(String(await once(client, "data")), "plain");
  secure.destroy();
  assert.equal(transportDescriptorOf(secure), -1);
});

test("allowHttpHalfOpen() lets a response follow the client's half-close", async (t) => {
  const server = createHttpServer((request, response) => {
    request.socket.once("end", () => void setImmediate().then(() => response.end("late")));
  });
  allowHttpHalfOpen(server);
  const { client } = await connection(t, server);
  client.end("GET / HTTP/1.1\r\nHost: a\r\n\r\n");
  assert.match(await text(client), /late$/);
});

test("resumeHttpSocket() does not override the server's backpressure", async (t) => {
  const paused: boolean[] = [];
  const server = createHttpServer(({ socket }) => {
    resumeHttpSocket(socket.pause());
    paused.push(socket.isPaused());
    socket.write(Buffer.alloc(32 << 20));
  });
  const { client } = await connection(t, server);
  client.write("GET / HTTP/1.1\r\nHost: a\r\n\r\n".repeat(2));
  await once(server, "request");
  await setImmediate();
  assert.deepEqual(paused, [false, true]);
});

test("overrideHttpClose() replaces the close that follows the last response", async (t) => {
  const server = createHttpServer(({ socket }, response) => {
    overrideHttpClose(socket, () => socket.end(", then closed by the hook"));
    response.setHeader("Connection", "close").end("response");
  });
  const { client } = await connection(t, server);
  client.write("GET / HTTP/1.1\r\nHost: a\r\n\r\n");
  assert.match(await text(client), /response, then closed by the hook$/);
});

test("hasReceivedEnd() reports an end that follows unread input", {
  timeout: 30_000,
}, async (t) => {
  const { client, socket } = await connection(t);
  client.write("hello");
  await once(socket, "readable");
  assert.equal(hasReceivedEnd(socket), false);
  client.end();
  while (!hasReceivedEnd(socket) && !t.signal.aborted) await setImmediate();
  assert.deepEqual([socket.readableLength, socket.readableEnded], [5, false]);
});

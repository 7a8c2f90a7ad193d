import assert from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, connect, createServer, Socket } from "node:net";
import { type TestContext, test } from "node:test";
import { concatBytes } from "@kvorum/base";
import { GrpcRoutes } from "../grpc/routes.ts";
import {
  DATA,
  END_STREAM,
  frame,
  grpcFields,
  headers,
  message,
  PREFACE,
  settings,
  windowUpdate,
} from "../testing/frames.ts";
import { Http2Server } from "./server.ts";

const MIB = 1 << 20;

/** A fake clock that advances only during writes, by one millisecond per MiB. */
const clock = { nowMs: 0, monotonicMs: () => clock.nowMs, wallMs: () => 0 };

/** The socket of a client that reads faster than the server writes. */
class QuickSocket extends Socket {
  takenBytes = 0;

  override _write(bytes: Uint8Array, _encoding: string, done: () => void): void {
    this.takenBytes += bytes.length;
    clock.nowMs += bytes.length / MIB;
    done();
  }
}

function largeResponseServer(): Http2Server {
  const part = new Uint8Array(MIB / 4);
  const routes = new GrpcRoutes();
  routes.unary("/t.S/Large", (_request, call) => {
    const pump = (): void => {
      while (call.respondPart(part));
    };
    call.onDrain(pump);
    call.respondInParts(16 * MIB);
    pump();
  });
  routes.unary("/t.S/Small", (_request, call) => call.respond(new Uint8Array(100)));
  return new Http2Server({ routes, clock });
}

function sendRequest(context: TestContext, server: Http2Server, path: string): QuickSocket {
  const socket = new QuickSocket();
  context.after(() => socket.destroy());
  const opening = [PREFACE, settings([4, 1 << 30]), windowUpdate(0, 1 << 30)];
  const request = [
    headers(1, grpcFields(path)),
    frame(DATA, END_STREAM, 1, message(new Uint8Array(0))),
  ];
  server.accept(socket, concatBytes([...opening, ...request]));
  return socket;
}

test("a large response to a fast client is written over several event-loop iterations", async (context) => {
  const socket = sendRequest(context, largeResponseServer(), "/t.S/Large");
  for (let before = 0; before < 16 * MIB;) {
    const turnBytes = socket.takenBytes - before;
    assert.ok(turnBytes > 0 && turnBytes < 2 * MIB, `${turnBytes} bytes in one turn`);
    before = socket.takenBytes;
    await new Promise((resolve) => setImmediate(resolve));
  }
});

test("large responses to many fast clients are written round-robin and do not delay a small one", async (context) => {
  const server = largeResponseServer();
  const sockets = Array.from({ length: 20 }, () => sendRequest(context, server, "/t.S/Large"));
  const taken = (): number[] => sockets.map(({ takenBytes }) => takenBytes);
  const sum = (): number => taken().reduce((a, b) => a + b);
  assert.ok(sendRequest(context, server, "/t.S/Small").takenBytes > 100);
  while (Math.min(...taken()) < 16 * MIB) {
    const before = sum();
    await new Promise((resolve) => setImmediate(resolve));
    assert.ok(sum() > before && sum() - before < 4 * MIB, `${sum() - before} bytes in one turn`);
    assert.ok(
      Math.max(...taken()) - Math.min(...taken()) < 3 * MIB,
      "one client is far ahead of the others",
    );
  }
});

test("busy connections share one read budget, and a small request does not wait for them", async (context) => {
  const routes = new GrpcRoutes();
  let served = 0;
  routes.unary("/t.S/Small", (_request, call) => {
    served++;
    clock.nowMs += 1 / 16;
    call.respond(new Uint8Array(100));
  });
  const server = new Http2Server({ routes, clock });
  const requests = Array.from({ length: 100 }, (_, i) => [
    headers(2 * i + 1, grpcFields("/t.S/Small")),
    frame(DATA, END_STREAM, 2 * i + 1, message(new Uint8Array(0))),
  ]).flat();
  let startMs = clock.nowMs;
  for (let i = 0; i < 30; i++) {
    const socket = new QuickSocket();
    context.after(() => socket.destroy());
    server.accept(socket, concatBytes([PREFACE, settings()]));
    // Over TLS, each frame may arrive as a separate chunk.
    for (const chunk of i % 2 ? requests : [concatBytes(requests)]) socket.emit("data", chunk);
  }
  const before = served;
  sendRequest(context, server, "/t.S/Small");
  assert.equal(served, before + 1);
  while (served <= 3_000) {
    await new Promise((resolve) => setImmediate(resolve));
    assert.ok(clock.nowMs - startMs < 20, `an iteration took ${clock.nowMs - startMs} ms`);
    startMs = clock.nowMs;
  }
});

test("reading into backlogs is bounded, and a paused socket resumes in its turn", async (context) => {
  const routes = new GrpcRoutes();
  let served = 0;
  routes.unary("/t.S/Small", (_request, call) => {
    served++;
    call.respond(new Uint8Array(0));
  });
  const server = new Http2Server({ routes, clock });
  const frames = Array.from({ length: 200 }, (_, i) => [
    headers(2 * i + 3, grpcFields("/t.S/Small")),
    frame(DATA, END_STREAM, 2 * i + 3, message(new Uint8Array(0))),
  ]).flat();
  const sockets = Array.from({ length: 5 }, () => sendRequest(context, server, "/t.S/Small"));
  const paused = () => sockets.map((socket) => socket.isPaused());
  // Node.js resumes a socket one tick after its "readable" listeners were removed.
  await new Promise((resolve) => setImmediate(resolve));
  for (const socket of sockets.slice(0, 4)) {
    socket.emit("data", concatBytes(frames.slice(0, 100)));
    for (const chunk of frames.slice(100)) socket.emit("data", chunk);
  }
  assert.deepEqual(paused(), [false, false, true, true, false]);
  // Input is piling up, so even a long iteration gives only one connection a turn.
  const before = served;
  clock.nowMs += 100;
  await new Promise((resolve) => setImmediate(resolve));
  assert.equal(served - before, 32);
  while (served < 805) await new Promise((resolve) => setImmediate(resolve));
  assert.ok(!paused().includes(true));
});

test("a connection that closes while it waits for its turn still drains its socket", async (context) => {
  const socket = sendRequest(context, largeResponseServer(), "/t.S/Small");
  await new Promise((resolve) => setImmediate(resolve));
  const chunk = windowUpdate(0, 1);
  const requests = Array.from({ length: 100 }, (_, i) =>
    headers(2 * i + 3, grpcFields("/t.S/Small")),
  );
  socket.emit("data", concatBytes(requests));
  for (let i = 0; i < 1_000; i++) socket.emit("data", chunk);
  assert.equal(socket.isPaused(), true);
  socket.emit("error", new Error("write failed"));
  await new Promise((resolve) => setImmediate(resolve));
  assert.equal(socket.isPaused(), false);
});

test("a connection may send one small request in each iteration without a read budget", async (context) => {
  const routes = new GrpcRoutes();
  let served = 0;
  routes.unary("/t.S/Slow", () => {
    clock.nowMs += 4;
  });
  routes.unary("/t.S/Small", () => void served++);
  const server = new Http2Server({ routes, clock });
  const probe = sendRequest(context, server, "/t.S/Small");
  for (let round = 1; round < 10; round++) {
    await new Promise((resolve) => setImmediate(resolve));
    for (let i = 0; i < 3; i++) sendRequest(context, server, "/t.S/Slow");
    probe.emit("data", headers(2 * round + 1, grpcFields("/t.S/Small")));
    probe.emit("data", frame(DATA, END_STREAM, 2 * round + 1, message(new Uint8Array(0))));
    assert.equal(served, round + 1);
  }
});

test("reads and writes on a TCP connection bypass the socket's stream", async (context) => {
  const listener = createServer().listen(0, "127.0.0.1");
  await once(listener, "listening");
  const client = connect((listener.address() as AddressInfo).port, "127.0.0.1");
  const [socket] = (await once(listener, "connection")) as [Socket];
  context.after(() => {
    client.destroy();
    socket.destroy();
    listener.close();
  });
  const write = context.mock.method(socket, "write");
  const push = context.mock.method(socket, "push");
  largeResponseServer().accept(socket, null);
  const request = frame(DATA, END_STREAM, 1, message(new Uint8Array(0)));
  client.write(concatBytes([PREFACE, settings(), headers(1, grpcFields("/t.S/Small")), request]));
  client.resume();
  while (client.bytesRead < 150) await once(client, "data");
  assert.deepEqual([write.mock.callCount(), push.mock.callCount()], [0, 0]);
});

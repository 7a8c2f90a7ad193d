import assert from "node:assert/strict";
import { EventEmitter, once } from "node:events";
import { connect, createServer, type Socket } from "node:net";
import type { Duplex } from "node:stream";
import { text } from "node:stream/consumers";
import { type TestContext, test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { until } from "@kvorum/base/testing";
import type { HttpExchange } from "./exchange.ts";
import { HttpEndpoint, type UpgradeHandler } from "./http-endpoint.ts";

const REQUEST = "GET / HTTP/1.1\r\nHost: a\r\n\r\n";

/** Starts a listening endpoint whose requests the test receives through `next()`. */
async function start(t: TestContext, upgrade: UpgradeHandler | null = null) {
  const waiting: ((exchange: HttpExchange) => void)[] = [];
  const endpoint = new HttpEndpoint({
    handler: (exchange) => waiting.shift()!(exchange),
    upgrade,
    maxIncompleteHeadersBytes: 10_000,
    handlerFailed: (error) => assert.fail(String(error)),
  });
  const listener = createServer((socket) => endpoint.server.emit("connection", socket));
  listener.listen(0, "127.0.0.1");
  await once(listener, "listening");
  t.after(() => listener.close());
  const { port } = listener.address() as { port: number };
  const next = (): Promise<HttpExchange> => new Promise((resolve) => waiting.push(resolve));
  return { endpoint, next, open: () => connect(port, "127.0.0.1") };
}

test("responses during shutdown send Connection: close and close the connection", async (t) => {
  const { endpoint, next, open } = await start(t);
  const sendRequest = async (): Promise<{
    exchange: HttpExchange;
    responseText: Promise<string>;
  }> => {
    const requested = next();
    const socket = open();
    socket.write(REQUEST);
    return { exchange: await requested, responseText: text(socket) };
  };
  const early = await sendRequest();
  endpoint.endConnections();
  const late = await sendRequest();
  for (const { exchange, responseText } of [early, late]) {
    exchange.respond(200, "hello");
    assert.match(await responseText, /\r\nConnection: close\r\n.*hello$/is);
  }
  await until(() => endpoint.connectionsCount === 0);
  await endpoint.close(0, () => assert.fail("nobody is left"));
});

test("pipelined requests get their responses before the connection closes", async (t) => {
  const { endpoint, next, open } = await start(t);
  const requested = [next(), next(), next()];
  const socket = open();
  socket.write(REQUEST.repeat(3));
  const [first, second, third] = requested;
  const responses = text(socket);
  (await first!).respond(200, "one");
  endpoint.endConnections();
  (await second!).respond(200, "two");
  (await third!).respond(200, "three");
  const heads = (await responses).split("HTTP/1.1 200 OK").slice(1);
  assert.deepEqual(
    heads.map((head) => [/Connection: close/i.test(head), head.split("\r\n\r\n")[1]]),
    [
      [false, "one"],
      [false, "two"],
      [true, "three"],
    ],
  );
  await until(() => endpoint.connectionsCount === 0);
  await endpoint.close(0, () => assert.fail("nobody is left"));
});

test("a half-closed client gets a response only if respondsAfterHalfClose is set", async (t) => {
  const { next, open } = await start(t);
  const sendRequest = async (respondsAfterHalfClose: boolean) => {
    const requested = next();
    const socket = open();
    const responseText = text(socket);
    socket.end(REQUEST);
    const exchange = await requested;
    exchange.respondsAfterHalfClose = respondsAfterHalfClose;
    return { exchange, responseText };
  };
  const soon = await sendRequest(true);
  const endless = await sendRequest(false);
  const gone = new Promise<void>((resolve) => endless.exchange.onGone(resolve));
  assert.equal(await endless.responseText, "");
  await gone;
  soon.exchange.respond(200, "hello");
  assert.match(await soon.responseText, /hello$/);
  const late = await sendRequest(true);
  // A handler resets the flag like this when it finds that the request is a watch.
  await setImmediate();
  late.exchange.respondsAfterHalfClose = false;
  assert.equal(await late.responseText, "");
});

test("a closing endpoint waits for pending responses, but not for stalled clients", async (t) => {
  const { endpoint, next, open } = await start(t);
  /**
   * Sends a PUT that declares a nine-byte body. If `body` is shorter, the request stays incomplete.
   */
  const put = async (body: string) => {
    const requested = next();
    const socket = open();
    const responseText = text(socket).catch(() => "");
    socket.write(`PUT / HTTP/1.1\r\nHost: a\r\nContent-Length: 9\r\n\r\n${body}`);
    const exchange = await requested;
    const chunks = new EventEmitter();
    const seen = once(chunks, "chunk");
    exchange.readBody({ onChunk: () => chunks.emit("chunk"), onEnd: () => chunks.emit("end") });
    await seen;
    return { exchange, socket, responseText, chunks };
  };
  const waiting = await put("all of it");
  const stalled = await put("all");
  const busy = await put("all");
  let look = (): void => {};
  const closed = endpoint.close(60_000, (delayMs, callback) => {
    if (delayMs < 60_000) look = callback;
    return { cancel() {} };
  });
  const ended = once(busy.chunks, "end");
  const more = once(busy.chunks, "chunk");
  busy.socket.write(" of");
  await more;
  look();
  assert.equal(await stalled.responseText, "");
  busy.socket.write(" it");
  await ended;
  look();
  look();
  for (const { exchange, responseText } of [waiting, busy]) {
    exchange.respond(200, "done");
    assert.match(await responseText, /done$/);
  }
  await closed;
});

test("a closing endpoint waits for an unread response, but not for an unread watch", async (t) => {
  const { endpoint, next, open } = await start(t);
  const gone: string[] = [];
  for (const kind of ["response", "watch"]) {
    const requested = next();
    const socket = open().on("error", () => {});
    t.after(() => socket.destroy());
    socket.write(REQUEST);
    const exchange = await requested;
    exchange.isWatch = kind === "watch";
    exchange.onGone(() => gone.push(kind));
    exchange.write(Buffer.alloc(32 << 20));
  }
  let check = (): void => {};
  void endpoint.close(1e9, (delayMs, callback) => {
    if (delayMs < 1e9) check = callback;
    return { cancel() {} };
  });
  await until(() => {
    check();
    return gone.length > 0;
  });
  assert.deepEqual([gone, endpoint.connectionsCount], [["watch"], 1]);
});

test("a closing endpoint waits for WebSockets with a pending request", async (t) => {
  const sockets: Duplex[] = [];
  const { endpoint, open } = await start(t, (_request, socket) => {
    sockets.push(socket);
    socket.resume().write("HTTP/1.1 101 Switching Protocols\r\n\r\n");
    return true;
  });
  const connectWebSocket = async () => {
    const client = open();
    client.write("GET / HTTP/1.1\r\nHost: a\r\nConnection: upgrade\r\nUpgrade: websocket\r\n\r\n");
    await once(client, "readable");
    return { client, responseText: text(client), socket: sockets.at(-1)! };
  };
  const silent = await connectWebSocket();
  const webSocket = await connectWebSocket();
  webSocket.client.write("?");
  await once(webSocket.socket, "data");
  let look = (): void => {};
  const closed = endpoint.close(60_000, (delayMs, callback) => {
    if (delayMs < 60_000) look = callback;
    return { cancel() {} };
  });
  look();
  assert.match(await silent.responseText, /^HTTP/);
  look();
  webSocket.socket.end("answer");
  assert.match(await webSocket.responseText, /answer$/);
  await closed;
});

test("a closing endpoint waits for a response even if the next pipelined request stalls", async (t) => {
  const { endpoint, next, open } = await start(t);
  const requested = [next(), next()];
  const client = open();
  const response = text(client);
  client.write(`${REQUEST}PUT / HTTP/1.1\r\nHost: a\r\nContent-Length: 9\r\n\r\nall`);
  const first = await requested[0];
  let look = (): void => {};
  const closed = endpoint.close(60_000, (delayMs, callback) => {
    if (delayMs < 60_000) look = callback;
    return { cancel() {} };
  });
  look();
  first!.respond(200, "hello");
  while (!client.destroyed) {
    look();
    await setImmediate();
  }
  assert.match(await response, /hello$/);
  await closed;
});

const PARTIAL = `GET / HTTP/1.1\r\nHost: a\r\nX-Long: ${"x".repeat(6000)}`;
const POST = "POST / HTTP/1.1\r\nHost: a\r\n";

for (const [name, before] of [
  ["on a new connection", ""],
  ["after a request", REQUEST],
  ["after a body", `${POST}Content-Length: 3\r\n\r\nabc`],
  ["after a chunked body", `${POST}Transfer-Encoding: chunked\r\n\r\n3\r\nabc\r\n0\r\n\r\n`],
] as const) {
  test(`incomplete headers ${name} count toward a shared limit`, async (t) => {
    const { next, open } = await start(t);
    const sockets = [open().resume(), open().resume()];
    t.after(() => sockets.map((socket) => socket.destroy()));
    for (const socket of sockets) {
      if (before !== "") void next().then((exchange) => exchange.respond(200, ""));
      socket.write(before + PARTIAL);
    }
    await Promise.any(sockets.map((socket) => once(socket, "close")));
    const requested = next();
    sockets.find((socket) => !socket.destroyed)!.write("\r\n\r\n");
    assert.equal((await requested).header("x-long")?.length, 6000);
  });
}

test("request bodies do not count toward the limit on incomplete headers", async (t) => {
  const { next, open } = await start(t);
  const socket = open();
  t.after(() => socket.destroy());
  for (let i = 0; i < 3; i++) {
    const requested = next();
    socket.write(`${POST}Content-Length: 200000\r\n\r\n${"x".repeat(200_000)}`);
    const exchange = await requested;
    exchange.readBody({ onChunk: () => {}, onEnd: () => exchange.respond(200, "") });
    assert.match(String(await once(socket, "data")), /^HTTP\/1.1 200/);
  }
});

test("a request with an ignored upgrade keeps its body", async (t) => {
  const { next, open } = await start(t, () => false);
  for (const protocol of ["h2c", "websocket"]) {
    const requested = next();
    const socket = open();
    socket.write(
      `${POST}Connection: Upgrade\r\nUpgrade: ${protocol}\r\nContent-Length: 3\r\n\r\nabc`,
    );
    const exchange = await requested;
    exchange.readBody({ onChunk: (chunk) => exchange.respond(200, chunk), onEnd: () => {} });
    assert.match(String(await once(socket, "data")), /\r\n\r\nabc$/);
    socket.destroy();
  }
});

/** Sends `input` on one connection, and collects the exchanges that start, up to `count`. */
async function pipeline(t: TestContext, input: string, count: number) {
  const { next, open } = await start(t, (_request, socket) => {
    socket.once("data", (data) => socket.end(`upgraded ${data}`));
    return true;
  });
  const started: HttpExchange[] = [];
  const requests = Array.from({ length: count }, next);
  for (const request of requests) void request.then((exchange) => started.push(exchange));
  const client = open();
  t.after(() => client.destroy());
  client.write(input);
  const first = await requests[0]!;
  return { client, started, requests, first, socket: first.connection as Socket };
}

const post = (bytes: number) => `${POST}Content-Length: ${bytes}\r\n\r\n${"x".repeat(bytes)}`;

for (const [name, request, count] of [
  ["small requests", post(500), 1_000],
  ["long headers", `${POST}X-Long: ${"x".repeat(9000)}\r\n\r\n`, 100],
  ["long bodies", post(300_000), 5],
] as const) {
  test(`pipelined ${name} run one at a time, and are not read far ahead`, async (t) => {
    const { client, started, requests, socket } = await pipeline(t, request.repeat(count), count);
    client.resume();
    for (const [index, requested] of requests.entries()) {
      const exchange = await requested;
      await new Promise<void>((onEnd) => exchange.readBody({ onChunk: () => {}, onEnd }));
      await setImmediate();
      assert.equal(started.length, index + 1);
      assert.ok(socket.bytesRead < started.length * request.length + 400_000);
      exchange.respond(200, "");
    }
  });
}

test("a disconnect cancels the running request and drops the pipelined ones", async (t) => {
  const { client, started, first } = await pipeline(t, REQUEST.repeat(3), 3);
  first.respondsAfterHalfClose = false;
  client.destroy();
  await new Promise<void>((resolve) => first.onGone(resolve));
  for (let i = 0; i < 3; i++) await setImmediate();
  assert.equal(started.length, 1);
});

test("each pipelined request decides what a half-close means when it runs", async (t) => {
  const { client, started, requests, first, socket } = await pipeline(t, REQUEST.repeat(5), 5);
  first.respondsAfterHalfClose = true;
  const responses = text(client.end());
  await once(socket, "end");
  first.respond(200, "one");
  (await requests[1]!).respond(200, "two");
  const third = await requests[2]!;
  third.respondsAfterHalfClose = true;
  for (let i = 0; i < 3; i++) await setImmediate();
  third.respond(200, "three");
  const watch = await requests[3]!;
  watch.respondsAfterHalfClose = false;
  await new Promise<void>((resolve) => watch.onGone(resolve));
  assert.match(await responses, /one.*two.*three$/s);
  assert.equal(started.length, 4);
});

for (const [name, input, ending] of [
  ["malformed headers", "?\r\n\r\n", "HTTP/1.1 400"],
  ["a malformed body", `${POST}Transfer-Encoding: chunked\r\n\r\n?\r\n`, "HTTP/1.1 400"],
  ["an upgrade", `${POST}Connection: upgrade\r\nUpgrade: websocket\r\n\r\n`, "upgraded more"],
] as const) {
  test(`requests that precede ${name} get their responses first`, async (t) => {
    const { client, started, requests, first } = await pipeline(t, REQUEST.repeat(2) + input, 3);
    client.write("more");
    first.respond(200, "one");
    (await requests[1]!).respond(200, "two");
    assert.match(await text(client), new RegExp(`one.*two${ending}`, "s"));
    assert.equal(started.length, 2);
  });
}

test("reading pauses while many requests wait, even if they are tiny", async (t) => {
  const { socket } = await pipeline(t, REQUEST.repeat(100), 1);
  await setImmediate();
  assert.equal(socket.isPaused(), true);
});

test("a socket error while an upgrade waits closes only that connection", async (t) => {
  const upgrade = `${POST}Connection: upgrade\r\nUpgrade: websocket\r\n\r\n`;
  const { socket } = await pipeline(t, REQUEST + upgrade, 1);
  await setImmediate();
  socket.emit("error", new Error("write EPIPE"));
  assert.equal(socket.destroyed, true);
});

test("an ignored upgrade keeps Connection: close", async (t) => {
  const { endpoint, next, open } = await start(t, () => false);
  for (const protocol of ["h2c", "websocket"]) {
    const requested = next();
    const socket = open();
    t.after(() => socket.destroy());
    socket.write(
      `GET / HTTP/1.1\r\nHost: a\r\nConnection: Upgrade, close\r\nUpgrade: ${protocol}\r\n\r\n`,
    );
    const exchange = await requested;
    assert.match(exchange.header("connection") ?? "", /close/);
    exchange.respond(200, "hello");
    assert.match(await text(socket), /\r\nConnection: close\r\n.*hello$/is);
  }
  await endpoint.close(0, () => ({ cancel() {} }));
});

for (const order of ["before", "after"]) {
  test(`unread input does not erase a response that is sent just ${order} close()`, async (t) => {
    const { endpoint, next, open } = await start(t);
    const requested = next();
    const socket = open();
    socket.write(REQUEST);
    const exchange = await requested;
    const body = "x".repeat(1 << 20);
    // A long event-loop iteration must not make the client seem quiet.
    const block = () => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 250);
    (exchange.connection as Socket).once("finish", () => void setImmediate().then(block));
    endpoint.endConnections();
    socket.write(REQUEST.repeat(20_000));
    if (order === "before") exchange.respond(200, body);
    const closed = endpoint.close(0, () => ({ cancel() {} }));
    if (order === "after") exchange.respond(200, body);
    assert.equal((await text(socket)).split("\r\n\r\n")[1]?.length, body.length);
    await closed;
  });
}

test("a body that is paused without read-ahead stays in the kernel until it resumes", async (t) => {
  const { next, open } = await start(t);
  const client = open();
  t.after(() => client.destroy());
  client.write("PUT / HTTP/1.1\r\nHost: a\r\nContent-Length: 3\r\n\r\na");
  const exchange = await next();
  let body = "";
  exchange.readBody({ onChunk: (chunk) => (body += Buffer.from(chunk)), onEnd: () => {} });
  await until(() => body === "a");
  exchange.pauseBody(true);
  const socket = exchange.connection as Socket;
  const { bytesRead } = socket;
  await new Promise((resolve) => client.write("bc", resolve));
  for (let i = 0; i < 5; i++) await setImmediate();
  assert.equal(socket.bytesRead, bytesRead);
  exchange.resumeBody();
  await until(() => body === "abc");
});

test("a client may have left as soon as its socket fails, before the close event", async (t) => {
  const { next, open } = await start(t);
  const client = open();
  t.after(() => client.destroy());
  client.write("GET / HTTP/1.1\r\nHost: a\r\n\r\n");
  const exchange = await next();
  assert.equal(exchange.mayHaveLeft, false);
  (exchange.connection as Socket).destroy();
  assert.equal(exchange.mayHaveLeft, true);
});

/** Tests that connections from dead or idle clients are eventually closed. */

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { once } from "node:events";
import { existsSync, readFileSync } from "node:fs";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { networkInterfaces } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { type TestContext, test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { Scheduler } from "@kvorum/base";
import { FakeTime, temporaryDirectory } from "@kvorum/base/testing";
import { parseServerUrl } from "../config/server-url.ts";
import { HttpEndpoint } from "../http/http-endpoint.ts";
import { ClientListener, READ_BUFFER_BYTES } from "./client-listener.ts";
import { HeldConnections } from "./held-connections.ts";
import { listenersOf } from "./listeners.ts";

interface Site {
  readonly port: number;
  readonly time: FakeTime;
  readonly listener: ClientListener;
  readonly endpoint: HttpEndpoint;
  /** Opens a connection and waits until it is established. */
  open(): Promise<Socket>;
}

async function openSite(t: TestContext, idleTimeoutMs: number): Promise<Site> {
  const time = new FakeTime();
  const listener = new ClientListener({
    address: { url: "http://127.0.0.1:0", host: "127.0.0.1", port: 0, path: null },
    maxConnections: 100,
    timers: time,
    clock: time,
  });
  await listener.listen();
  const endpoint = new HttpEndpoint({
    handler: (exchange) => exchange.respond(200, "hello"),
    upgrade: null,
    handlerFailed: (error) => assert.fail(String(error)),
    idleTimeoutMs,
  });
  listener.serve({ http: endpoint.server, http2: null });
  t.after(async () => {
    await listener.close();
    await endpoint.close(0, (delayMs, callback) => time.after(delayMs, callback));
  });
  const open = async (): Promise<Socket> => {
    const socket = connect(listener.port, "127.0.0.1");
    t.after(() => socket.destroy());
    await once(socket, "connect");
    return socket;
  };
  return { port: listener.port, time, listener, endpoint, open };
}

test("a burst of connections is accepted in a few iterations, up to the limit", {
  skip: process.platform !== "linux",
}, async (t) => {
  const clientsCount = 160;
  const time = new FakeTime();
  const scheduler = new Scheduler({ clock: time, timers: time });
  const held = new HeldConnections({ maxCount: clientsCount, scheduler });
  const accepted = t.mock.method(held, "add").mock;
  const address = { url: "http://127.0.0.1:0", host: "127.0.0.1", port: 0, path: null };
  const listener = new ClientListener({ address, maxConnections: clientsCount, held });
  await listener.listen();
  const clients = Array.from({ length: clientsCount + 1 }, () =>
    connect(listener.port, "127.0.0.1").resume(),
  );
  const overLimit = Promise.any(clients.map((client) => once(client, "close")));
  t.after(() => {
    for (const client of clients) client.destroy();
    return listener.close();
  });
  let acceptingIterations = 0;
  for (let before = 0; before < clientsCount; before = accepted.callCount()) {
    await setImmediate();
    if (accepted.callCount() > before) acceptingIterations++;
  }
  assert.ok(acceptingIterations <= 10, `${acceptingIterations} iterations`);
  await overLimit;
  assert.equal(accepted.callCount(), clientsCount);
  for (const call of accepted.calls)
    assert.equal((call.arguments[1] as Socket).remoteAddress, "127.0.0.1");
});

test("an HTTP/1.1 request has small read buffers, and a rejected body is not kept in them", async (t) => {
  const { endpoint, open } = await openSite(t, 60_000);
  const client = (await open()).on("error", () => {});
  endpoint.server.prependListener("request", (request) => request.read(0));
  client.write(`PUT / HTTP/1.1\r\nHost: a\r\nContent-Length: 9000000\r\n\r\n${"x".repeat(2e6)}`);
  const [request] = await once(endpoint.server, "request");
  request.on("data", () => {});
  const streams = [request, request.socket];
  for (const stream of streams) assert.equal(stream.readableHighWaterMark, READ_BUFFER_BYTES);
  await once(request.socket, "close");
  for (const stream of streams) assert.equal(stream.readableLength, 0);
});

const hasIpv6 = Object.values(networkInterfaces()).some((addresses) =>
  addresses?.some(({ address }) => address === "::1"),
);

for (const isPortShared of process.platform === "linux" ? [false, true] : [false]) {
  test(`0.0.0.0 also accepts IPv6 connections (shared port: ${isPortShared})`, {
    skip: hasIpv6 ? false : "this host has no IPv6",
  }, async (t) => {
    const address = { url: "http://0.0.0.0:0", host: "0.0.0.0", port: 0, path: null };
    const listener = new ClientListener({ address, maxConnections: 10, isPortShared });
    await listener.listen();
    t.after(() => listener.close());
    const accept = (socket: Socket): void => void socket.resume().end(socket.remoteAddress!);
    listener.serve({ http: null, http2: { accept } });
    for (const host of ["127.0.0.1", "::1"]) {
      assert.equal(await text(connect(listener.port, host)), host);
    }
  });
}

for (const hosts of [
  ["0.0.0.0", "[::]"],
  ["[::]", "0.0.0.0"],
]) {
  test(`${hosts.join(" and ")} can share a port`, {
    skip: hasIpv6 ? false : "this host has no IPv6",
  }, async (t) => {
    const probe = createServer().listen(0);
    await once(probe, "listening");
    const { port } = probe.address() as AddressInfo;
    await once(probe.close(), "close");
    const urls = hosts.map((host) => parseServerUrl(`http://${host}:${port}`));
    const accept = (socket: Socket): void => void socket.resume().end(socket.remoteAddress!);
    for (const listener of listenersOf(urls, null, { maxConnections: 10 }).listeners) {
      await listener.listen();
      t.after(() => listener.close());
      listener.serve({ http: null, http2: { accept } });
    }
    for (const host of ["127.0.0.1", "::1"]) assert.equal(await text(connect(port, host)), host);
  });
}

test("a long URL on a new connection gets a response", async (t) => {
  const socket = await (await openSite(t, 1000)).open();
  socket.write(`GET /${"k".repeat(5000)} HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n`);
  assert.match(await text(socket), /^HTTP\/1.1 200 .*hello$/s);
});

test("ClientListener reads a limited number of first requests per iteration, and eventually all of them", async (t) => {
  const { time, open } = await openSite(t, 60_000);
  const clients = await Promise.all(Array.from({ length: 40 }, open));
  let respondedCount = 0;
  for (const client of clients) {
    client.once("data", () => respondedCount++);
    client.write("GET / HTTP/1.1\r\nHost: a\r\n\r\n");
  }
  while (respondedCount < 16) await setImmediate();
  for (let turn = 0; turn < 20; turn++) await setImmediate();
  assert.equal(respondedCount, 16);
  while (respondedCount < clients.length) {
    time.advance(0);
    await setImmediate();
  }
});

for (const [title, resume, respondedCount] of [
  ["get a response after their clients half-close", ({ time }) => time.advance(0), 40],
  ["are dropped on shutdown", ({ listener }) => void listener.close(), 16],
] as const satisfies readonly (readonly [string, (site: Site) => void, number])[]) {
  test(`queued first requests ${title}`, async (t) => {
    const site = await openSite(t, 60_000);
    const clients = await Promise.all(Array.from({ length: 40 }, site.open));
    const responses: string[] = [];
    const ends = clients.map(async (client) => {
      responses.push(await text(client).catch(() => ""));
    });
    for (const client of clients) client.end("GET / HTTP/1.1\r\nHost: a\r\n\r\n");
    while (responses.length < 16) await setImmediate();
    for (let turn = 0; turn < 20; turn++) await setImmediate();
    while (responses.length < clients.length) {
      resume(site);
      await setImmediate();
    }
    await Promise.all(ends);
    assert.equal(responses.filter((response) => response.endsWith("hello")).length, respondedCount);
  });
}

test("ClientListener enables TCP keepalive probes after 30 s of inactivity", {
  skip: existsSync("/proc/net/tcp") ? false : "no /proc/net/tcp on this system",
}, async (t) => {
  const { port, open } = await openSite(t, 60_000);
  const client = await open();
  client.write("GET / HTTP/1.1\r\nHost: a\r\n\r\n");
  await once(client, "data");
  const hex = (value: number): string => value.toString(16).toUpperCase().padStart(4, "0");
  const ends = `0100007F:${hex(port)} 0100007F:${hex(client.localPort!)} `;
  const line = readFileSync("/proc/net/tcp", "utf8")
    .split("\n")
    .find((one) => one.includes(ends));
  // Columns: number, local, remote, state, queues, timer:when (in 1/100 s); timer 2 is keep-alive.
  const [timer, when] = line!.trim().split(/\s+/)[5]!.split(":");
  assert.equal(timer, "02", line);
  const seconds = Number.parseInt(when!, 16) / 100;
  assert.ok(seconds > 0 && seconds <= 30, `${seconds} s`);
});

test("ClientListener replaces a Unix socket only if a killed process left it behind", async (t) => {
  const directory = temporaryDirectory(t);
  const path = join(directory, "a:0");
  const listen = async (): Promise<ClientListener> => {
    const address = { url: `unix://${path}`, host: "", port: 0, path };
    const listener = new ClientListener({ address, maxConnections: 100 });
    await listener.listen();
    t.after(() => listener.close());
    return listener;
  };
  const killed = spawnSync(process.execPath, [
    "-e",
    'net.createServer().listen(process.argv[1], () => process.kill(process.pid, "SIGKILL"))',
    path,
  ]);
  assert.equal(killed.signal, "SIGKILL");
  assert.ok(existsSync(path));
  await listen();
  await assert.rejects(listen(), { code: "EADDRINUSE" });
  const socket = connect(path);
  t.after(() => socket.destroy());
  await once(socket, "connect");
});

test("HttpEndpoint closes a connection that is idle after its response", async (t) => {
  const { open } = await openSite(t, 20);
  const client = await open();
  client.write("GET / HTTP/1.1\r\nHost: a\r\n\r\n");
  client.resume();
  await once(client, "close");
});

test("ClientListener closes a connection that never sends data", async (t) => {
  const { time, open } = await openSite(t, 60_000);
  const client = await open();
  // The listener has accepted the connection once its first-byte timer is set.
  while (time.waitingCount === 0) await setImmediate();
  client.resume();
  time.advance(10_000);
  await once(client, "close");
});

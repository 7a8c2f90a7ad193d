import assert from "node:assert/strict";
import { createServer, request, type Server, type ServerResponse } from "node:http";
import type { AddressInfo, Socket } from "node:net";
import { text } from "node:stream/consumers";
import { type TestContext, test } from "node:test";
import { systemClock } from "@kvorum/http2";
import { Logger } from "@kvorum/telemetry";
import { monitor } from "../testing/idle-monitor.ts";
import { type ForwardingOptions, HttpForwarding } from "./http-forwarding.ts";
import { MemberEndpoints } from "./member-endpoints.ts";
import type { MemberTls } from "./member-tls.ts";
import { createProxyMetrics } from "./proxy-metrics.ts";

const noTls: MemberTls = { settings: {}, user: "", anonymous: {} };

const log = Logger.create({ level: "fatal", format: "json", sinks: [], clock: systemClock });

async function listen(server: Server): Promise<number> {
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  return (server.address() as AddressInfo).port;
}

/** Creates a server that responds with its name and the request target. */
const echo = (name: string): Server =>
  createServer((incoming, response) => response.end(`${name} ${incoming.url}`));

/** Sends a request with `target` verbatim, and returns the response body. */
function send(port: number, target: string, headers = {}): Promise<string> {
  return new Promise((resolve, reject) => {
    const sent = request({ host: "127.0.0.1", port, path: target, headers }, (response) => {
      text(response).then(resolve, reject);
    });
    sent.on("error", reject);
    sent.end();
  });
}

test("HttpForwarding contacts only members, whichever host the request target names", async () => {
  const member = echo("member");
  member.maxHeadersCount = 2000;
  const other = echo("other");
  const memberUrl = `http://127.0.0.1:${await listen(member)}`;
  const otherAddress = `127.0.0.1:${await listen(other)}`;
  const endpoints = new MemberEndpoints({
    log,
    refreshIntervalMs: 30_000,
    failureWaitMs: 5000,
    peerUrls: [memberUrl],
    requests: { members: async () => ({ members: [{ peerURLs: [], clientURLs: [memberUrl] }] }) },
    isRequestError: (error) => error instanceof Error,
    remember: () => {},
  });
  await endpoints.start();
  const forwarding = new HttpForwarding({
    monitor,
    endpoints,
    metrics: createProxyMetrics(),
    tls: () => noTls,
    times: { dialTimeoutMs: 0, writeTimeoutMs: 0, readTimeoutMs: 0 },
  });
  const proxy = createServer((incoming, response) => void forwarding.handle(incoming, response));
  const port = await listen(proxy);
  try {
    const targets = [
      ["/v2/keys/a?wait=true", "/v2/keys/a?wait=true"],
      ["/v2/keys/a%2Fb//c/../d", "/v2/keys/a%2Fb//c/../d"],
      [`http://${otherAddress}/hello?x=http://y/z`, "/hello?x=http://y/z"],
      [`HTTP://${otherAddress}`, "/"],
      [`http://${otherAddress}?x`, "/?x"],
      [`//${otherAddress}/hello`, `//${otherAddress}/hello`],
    ] as const;
    for (const [target, seen] of targets) {
      assert.equal(await send(port, target), `member ${seen}`, target);
    }
    // Without this header, the member would treat the caller as the user of the proxy's certificate.
    const callers: unknown[] = [];
    member.on("request", ({ headers }) => callers.push(headers["x-forwarded-for"]));
    for (const headers of [{}, { connection: "x-forwarded-for" }]) await send(port, "/", headers);
    assert.deepEqual(callers, ["127.0.0.1", "127.0.0.1"]);
    // A member may drop excess fields, so the proxy must reject or shorten such a request.
    await send(
      port,
      "/",
      Object.fromEntries(Array.from({ length: 2100 }, (_, i) => [`h${i}`, ""])),
    );
    assert.deepEqual(new Set(callers), new Set(["127.0.0.1"]));
  } finally {
    endpoints.stop();
    forwarding.close();
    for (const server of [proxy, member, other]) {
      server.close();
      server.closeAllConnections();
    }
  }
});

/**
 * Sends one request through a proxy whose first member fails, and whose second member responds.
 *
 * @param fail - ends the connection after the request has arrived. If null, nothing listens.
 */
async function sendPastFailure(
  t: TestContext,
  line: string,
  fail: ((socket: Socket) => void) | null,
) {
  const first = createServer(({ socket }) => fail?.(socket));
  let retriesCount = 0;
  const second = createServer((_, response) => response.end(`${++retriesCount}`));
  const urls = [await listen(first), await listen(second)].map(
    (port) => `http://127.0.0.1:${port}`,
  );
  const failed: string[] = [];
  const endpoints = { available: () => urls, fail: (url: string) => failed.push(url) };
  const forwarding = new HttpForwarding({
    monitor,
    endpoints: endpoints as unknown as MemberEndpoints,
    metrics: createProxyMetrics(),
    tls: () => noTls,
    times: { dialTimeoutMs: 0, writeTimeoutMs: 0, readTimeoutMs: 0 },
  });
  const proxy = createServer((incoming, response) => void forwarding.handle(incoming, response));
  t.after(() => {
    forwarding.close();
    for (const server of [proxy, first, second]) server.close().closeAllConnections();
  });
  const port = await listen(proxy);
  if (fail === null) first.close();
  const [method, path, body] = line.split(" ");
  const status = await new Promise((resolve, reject) => {
    request({ host: "127.0.0.1", port, method, path }, (response) => resolve(response.statusCode))
      .on("error", reject)
      .end(body);
  });
  assert.deepEqual(failed, [urls[0]], line);
  return { status, retriesCount };
}

const close = (socket: Socket): void => void socket.end();

test("HttpForwarding returns 502 for a write whose response is lost", async (t) => {
  const writes = [
    ...[
      "POST /v2/keys/jobs",
      "PUT /v2/keys/a",
      "DELETE /api/v1/keys/a",
      'POST /api/v1/txn {"do":[{"delete":"a"}]}',
    ],
    ...["POST /v2/keys/v3/kv/range", "POST /v3/kv/put?/v3/kv/range", "PUT /api/v1/login"],
  ];
  for (const line of writes)
    assert.deepEqual(await sendPastFailure(t, line, close), { status: 502, retriesCount: 0 }, line);
});

test("HttpForwarding retries a read, login or renewal whose response is lost", async (t) => {
  const posts = [
    ...["/v3/kv/range", "/v3beta/watch", "/v3/maintenance/status", "/v3/auth/authenticate"],
    ...["/v3/auth/user/list", "/v3/lease/keepalive", "/api/v1/login", "/api/v1/leases/1f/renew"],
    '/api/v1/txn {"do":[{"get":"a"}]}',
    "/api/v1/services/web/a/beat?state=passing",
  ];
  for (const line of ["GET /", "HEAD /", "OPTIONS /", ...posts.map((path) => `POST ${path}`)])
    assert.deepEqual(await sendPastFailure(t, line, close), { status: 200, retriesCount: 1 }, line);
});

test("HttpForwarding retries a write after a refused connection or a reset", async (t) => {
  for (const fail of [null, (socket: Socket) => void socket.resetAndDestroy()]) {
    const outcome = await sendPastFailure(t, "POST /v2/keys/jobs", fail);
    assert.deepEqual(outcome, { status: 200, retriesCount: 1 });
  }
});

test("HttpForwarding closes the v2 watches of an unhealthy member only if they have an index", async (t) => {
  const watches: ServerResponse[] = [];
  const member = createServer((_, response) => {
    watches.push(response);
    response.flushHeaders();
  });
  const url = `http://127.0.0.1:${await listen(member)}`;
  const guards = new Set<() => void>();
  const guard = (_url: string, abort: () => void) => {
    guards.add(abort);
    return () => guards.delete(abort);
  };
  const forwarding = new HttpForwarding({
    monitor: { order: () => [url], guard } as unknown as ForwardingOptions["monitor"],
    endpoints: { available: () => [url] } as unknown as MemberEndpoints,
    metrics: createProxyMetrics(),
    tls: () => noTls,
    times: { dialTimeoutMs: 0, writeTimeoutMs: 0, readTimeoutMs: 0 },
  });
  const proxy = createServer((incoming, response) => void forwarding.handle(incoming, response));
  t.after(() => {
    forwarding.close();
    for (const server of [proxy, member]) server.close().closeAllConnections();
  });
  const watch = `http://127.0.0.1:${await listen(proxy)}/v2/keys/a?wait=true`;
  const [indexed, unindexed] = [await fetch(`${watch}&waitIndex=7`), await fetch(watch)];
  for (const abort of guards) abort();
  await assert.rejects(indexed.text(), /terminated/);
  for (const response of watches) response.end("event");
  assert.equal(await unindexed.text(), "event");
});

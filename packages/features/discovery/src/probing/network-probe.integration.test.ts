import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import {
  createServer as createHttp2Server,
  createSecureServer,
  type ServerHttp2Stream,
} from "node:http2";
import { type AddressInfo, createServer, type LookupFunction, type Server } from "node:net";
import { type TestContext, test } from "node:test";
import { type NetworkCheck, parseDefinition } from "@kvorum/catalog";
import { unreferencedTimers } from "@kvorum/http2";
import { OpensslCa, skipWithout, TemporaryDirectory } from "@kvorum/testkit";
import { startTestMember } from "@kvorum/testkit/features";
import { startTarget } from "../testing/check-target.ts";
import { probeNetwork } from "./network-probe.ts";

/** Every name resolves to two loopback addresses, of which only the second is allowed. */
const lookup: LookupFunction = (_name, _options, callback) =>
  callback(
    null,
    ["127.0.0.2", "127.0.0.1"].map((address) => ({ address, family: 4 })),
  );

async function probe(address: string, fields: object): Promise<string> {
  const [check] = parseDefinition({ address, checks: [{ timeoutMs: 60_000, ...fields }] }).checks;
  const { state, reason } = await probeNetwork(check as NetworkCheck, {
    timers: unreferencedTimers,
    lookup,
    denial: (ip) => (ip === "127.0.0.1" ? null : "forbidden"),
    signal: new AbortController().signal,
  });
  return `${state}: ${reason.replace(address, "TARGET")}`;
}

async function listen(
  t: TestContext,
  server: Server,
  host = "127.0.0.1",
  port = 0,
): Promise<string> {
  await once(server.listen(port, host), "listening");
  t.after(() => server.close());
  return `${host}:${(server.address() as AddressInfo).port}`;
}

test("an HTTP probe dials only the allowed address of a name, and keeps no body or query", async (t) => {
  const target = await startTarget(t);
  const forbidden = createServer(() => assert.fail("the forbidden address was dialed"));
  await listen(t, forbidden, "127.0.0.2", target.port);
  const address = `web.test:${target.port}`;
  const check = { type: "http", url: "/up?token=x", headers: { "X-Token": "t" } };
  assert.equal(await probe(address, check), "passing: GET http://TARGET/up: status 200");
  const { url, headers } = target.requests[0]!;
  assert.deepEqual([url, headers.host, headers["x-token"]], ["/up?token=x", address, "t"]);
  target.status = 404;
  assert.equal(
    await probe(address, { ...check, method: "HEAD" }),
    "critical: HEAD http://TARGET/up: status 404",
  );
});

test("probes report a hanging, a closed and a non-HTTP target", async (t) => {
  const target = await startTarget(t);
  const http = { type: "http", url: "/" };
  assert.equal(await probe(target.address, { type: "tcp" }), "passing: TARGET: connected");
  assert.match(
    await probe(target.address, { type: "http", url: `https://${target.address}/` }),
    /^critical/,
  );
  target.status = 0;
  assert.match(
    await probe(target.address, { ...http, timeoutMs: 20 }),
    /^critical: .*timed out after 20 ms$/,
  );
  target.close();
  for (const check of [http, { type: "tcp" }, { type: "grpc" }])
    assert.match(await probe(target.address, check), /^critical: .*: connection refused$/);
  const other = await listen(
    t,
    createServer((socket) =>
      socket
        .on("error", () => {})
        .end("SSH-2.0\r\n")
        .resume(),
    ),
  );
  assert.match(await probe(other, http), /^critical: .*Parse Error/);
});

test("an endless response body does not delay the result", async (t) => {
  const server = createServer((socket) =>
    socket
      .on("error", () => {})
      .resume()
      .write("HTTP/1.1 200 OK\r\n\r\nx"),
  );
  assert.match(await probe(await listen(t, server), { type: "http", url: "/" }), /^passing/);
});

test("a gRPC probe passes only on SERVING", async (t) => {
  const member = new URL((await startTestMember(t)).url).host;
  assert.equal(await probe(member, { type: "grpc" }), "passing: TARGET: SERVING");
  const unknown = { type: "grpc", service: "x".repeat(200) };
  assert.equal(
    await probe(member, unknown),
    "critical: TARGET: the health call failed with NotFound",
  );
  const server = createHttp2Server().on("sessionError", () => {});
  server.on("stream", (stream: ServerHttp2Stream) => {
    stream.resume().respond({ "content-type": "application/grpc" }, { waitForTrailers: true });
    stream.on("wantTrailers", () => stream.sendTrailers({ "grpc-status": "0" }));
    stream.end(Buffer.from([0, 0, 0, 0, 2, 8, 2]));
  });
  assert.equal(
    await probe(await listen(t, server), { type: "grpc" }),
    "critical: TARGET: NOT_SERVING",
  );
});

test("HTTPS and gRPC probes verify the certificate unless tlsSkipVerify is set", {
  skip: skipWithout("openssl"),
}, async (t) => {
  const directory = TemporaryDirectory.create({ name: "probe-tls" });
  t.after(() => directory.remove());
  const { cert, key } = new OpensslCa(directory.path).issue({
    name: "web",
    commonName: "web",
    alternativeNames: "DNS:web.test",
  });
  const options = { cert: readFileSync(cert), key: readFileSync(key), allowHTTP1: true };
  const server = createSecureServer(options, (request, response) => {
    request.resume();
    if (request.method === "GET") return void response.end();
    response.setHeader("content-type", "application/grpc");
    response.addTrailers({ "grpc-status": "0" });
    response.end(Buffer.from([0, 0, 0, 0, 2, 8, 1]));
  });
  const serverNames: unknown[] = [];
  server.on("secureConnection", (socket) => serverNames.push(socket.servername));
  const address = (await listen(t, server)).replace("127.0.0.1", "web.test");
  for (const check of [
    { type: "http", url: `https://${address}/` },
    { type: "grpc", tls: true },
  ]) {
    assert.match(await probe(address, check), /^critical: .*certificate/);
    const unverified = { ...check, tlsSkipVerify: true };
    assert.match(await probe(address, unverified), /^passing/);
    assert.equal(serverNames.at(-1), "web.test");
    assert.match(await probe(address, { ...unverified, tlsServerName: "other.test" }), /^passing/);
    assert.equal(serverNames.at(-1), "other.test");
  }
});

test("followsRedirects stays on the same host name", async (t) => {
  const [first, second] = [await startTarget(t), await startTarget(t)];
  const check = { type: "http", url: "/", method: "POST", body: "b", followsRedirects: true };
  for (const [status, method] of [
    [302, "GET"],
    [307, "POST"],
  ] as const) {
    Object.assign(first, { status, location: `http://${second.address}/next` });
    assert.equal(await probe(first.address, check), "passing: POST http://TARGET/: status 200");
    assert.equal(second.requests.at(-1)!.method, method);
  }
  first.location = `http://localhost:${second.port}/`;
  assert.match(await probe(first.address, check), /^critical: .*other hosts are not followed/);
  assert.equal(second.requests.length, 2);
  first.location = "/";
  assert.match(await probe(first.address, check), /^critical: .*too many redirects/);
});

test("an HTTP probe sends the length of its body with every method", async (t) => {
  const target = await startTarget(t);
  for (const method of ["GET", "OPTIONS", "POST"]) {
    await probe(target.address, { type: "http", url: "/", method, body: "é" });
    assert.equal(target.requests.at(-1)!.headers["content-length"], "2", method);
  }
});

test("an HTTP probe accepts a response whose lines end with a bare line feed", async (t) => {
  for (const [status, state] of [
    [200, "passing"],
    [503, "critical"],
  ]) {
    const response = `HTTP/1.1 ${status} X\nContent-Type: text/plain\n\nbody\n`;
    const server = createServer((socket) =>
      socket
        .on("error", () => {})
        .end(response)
        .resume(),
    );
    assert.equal(
      await probe(await listen(t, server), { type: "http", url: "/" }),
      `${state}: GET http://TARGET/: status ${status}`,
    );
  }
});

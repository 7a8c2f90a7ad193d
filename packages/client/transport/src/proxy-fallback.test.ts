import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer as createHttpServer } from "node:http";
import { createServer as createHttp2Server, createSecureServer } from "node:http2";
import { type AddressInfo, connect, type LookupFunction, type Server, type Socket } from "node:net";
import { type TestContext, test } from "node:test";
import { alternativeNames, Pki } from "@kvorum/net/testing";
import { withProxyFallback } from "./proxy-fallback.ts";

const HOST = "etcd.test";
const NO_RESPONSE = 0;
const pki = new Pki("of the proxy test");
const ca = pki.root();

/** The ways in which the direct attempt can find, or not find, the server. */
const LOOKUPS = {
  works: (_host, { all }, done) =>
    all ? done(null, [{ address: "127.0.0.1", family: 4 }]) : done(null, "127.0.0.1", 4),
  fails: (_host, _options, done) => done(new Error(`lookup ${HOST}: no such host`), ""),
  hangs: () => {},
} satisfies Record<string, LookupFunction>;

async function listen(t: TestContext, server: Server): Promise<number> {
  const sockets: Socket[] = [];
  server.on("connection", (socket) => sockets.push(socket.on("error", () => {})));
  t.after(() => {
    server.close();
    for (const socket of sockets) socket.destroy();
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  return (server.address() as AddressInfo).port;
}

async function setUp(
  t: TestContext,
  {
    server = createHttp2Server() as Server,
    status = 200,
    environment = {},
    callTimeoutMs = 0,
  } = {},
) {
  const port = await listen(t, server);
  const requests: string[] = [];
  const proxy = createHttpServer().on("connect", ({ url, headers }, client) => {
    requests.push(`${url!.replace(`${port}`, "PORT")} ${headers["proxy-authorization"]}`);
    if (status === NO_RESPONSE) return;
    const response = Buffer.from(`HTTP/1.1 ${status} Status\r\n\r\n`);
    if (status !== 200) return void client.end(response);
    const member = connect(port, "127.0.0.1").on("error", () => {});
    client.pipe(member);
    const forward = (first: Buffer) => {
      client.write(Buffer.concat([response, first]));
      member.pipe(client);
    };
    // A plaintext server sends its settings first, and they may share a packet with the response.
    if ("setSecureContext" in server) forward(Buffer.alloc(0));
    else member.once("data", forward);
  });
  const HTTPS_PROXY = `http://u:p@127.0.0.1:${await listen(t, proxy)}`;
  const warnings: string[] = [];
  const open = withProxyFallback(
    { HTTPS_PROXY, ...environment },
    (text) => warnings.push(text),
    callTimeoutMs,
  );
  const dial = async (lookup: LookupFunction, options = {}) => {
    const channel = await open({ host: HOST, port, lookup, connectTimeoutMs: 60_000, ...options });
    await new Promise(setImmediate);
    assert.ok(channel.isUsable);
    await channel.close();
  };
  return { dial, requests, warnings };
}

test("the proxy is used only if the direct connection fails or is slow", async (t) => {
  const { dial, requests } = await setUp(t);
  await dial(LOOKUPS.works);
  assert.deepEqual(requests, []);
  await dial(LOOKUPS.fails);
  // Without a timeout, the proxy is tried after half of the default one.
  await dial(LOOKUPS.hangs, { connectTimeoutMs: 0 });
  assert.deepEqual(requests, Array(2).fill(`${HOST}:PORT Basic ${btoa("u:p")}`));
});

test("the proxy is tried after half of the call's timeout if that is the shorter one", async (t) => {
  const { dial, requests } = await setUp(t, { callTimeoutMs: 20 });
  await dial(LOOKUPS.hangs, { connectTimeoutMs: 24 * 3_600_000 });
  assert.equal(requests.length, 1);
});

test("an unresponsive proxy does not prevent further direct attempts", async (t) => {
  const { dial } = await setUp(t, { status: NO_RESPONSE });
  const lookups: LookupFunction[] = [LOOKUPS.fails, LOOKUPS.fails, LOOKUPS.works];
  await dial((...args) => lookups.shift()!(...args));
  assert.deepEqual(lookups, []);
});

test("a server behind the proxy must have a certificate for the endpoint's name", async (t) => {
  const { pem, key } = pki.leaf(ca, { extensions: [alternativeNames(`DNS:${HOST}`)] });
  const { dial } = await setUp(t, { server: createSecureServer({ cert: pem, key }) });
  await dial(LOOKUPS.fails, { tls: { ca: ca.pem } });
  await assert.rejects(
    dial(LOOKUPS.fails, { tls: { ca: ca.pem }, host: "other.test" }),
    /through HTTPS_PROXY: .*not other\.test/,
  );
});

test("an endpoint in NO_PROXY never uses the proxy", async (t) => {
  const { dial, requests } = await setUp(t, { environment: { NO_PROXY: ".test" } });
  await assert.rejects(dial(LOOKUPS.fails), /no such host"$/);
  assert.deepEqual(requests, []);
});

test("the error has the reasons of both attempts", async (t) => {
  const { dial } = await setUp(t, { status: 403 });
  await assert.rejects(dial(LOOKUPS.fails), /no such host"; through HTTPS_PROXY: .* status 403$/);
});

test("an unusable HTTPS_PROXY causes one warning, when it is needed", async (t) => {
  const { dial, warnings } = await setUp(t, { environment: { HTTPS_PROXY: "socks5://proxy" } });
  await dial(LOOKUPS.works);
  assert.deepEqual(warnings, []);
  await assert.rejects(dial(LOOKUPS.fails), /no such host"$/);
  await assert.rejects(dial(LOOKUPS.fails), /no such host"$/);
  assert.deepEqual(warnings, ["HTTPS_PROXY must have the form http://[USER:PASSWORD@]HOST:PORT"]);
});

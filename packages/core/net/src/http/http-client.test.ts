import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, type IncomingMessage } from "node:http";
import { createServer as createSecureServer } from "node:https";
import { type AddressInfo, connect, type Server, type Socket } from "node:net";
import { text } from "node:stream/consumers";
import { type TestContext, test } from "node:test";
import { alternativeNames, buildCertificate } from "../testing/index.ts";
import { CertificateError } from "../x509/certificate-error.ts";
import { HttpClient } from "./http-client.ts";

const HOST = "127.0.0.1";

/** Listens until the test finishes, and returns the port. */
async function listen(t: TestContext, server: Server): Promise<number> {
  server.on("connection", (socket) => t.after(() => socket.destroy()));
  t.after(() => server.close());
  await once(server.listen(0, HOST), "listening");
  return (server.address() as AddressInfo).port;
}

const selfSigned = (commonName: string) =>
  buildCertificate({ commonName, extensions: [alternativeNames(`IP:${HOST}`)] });

/** An HTTPS server, and a proxy that responds to CONNECT with `status` and tunnels to that server. */
async function proxiedServer(t: TestContext, status: number) {
  const { pem, key } = selfSigned("server");
  const requests: IncomingMessage[] = [];
  const server = createSecureServer({ cert: pem, key }, (request, response) => {
    requests.push(request);
    response.end("hello");
  });
  const port = await listen(t, server);
  const connects: IncomingMessage[] = [];
  const proxy = createServer().on("connect", (request: IncomingMessage, client: Socket) => {
    connects.push(request);
    client.write(`HTTP/1.1 ${status} Status\r\n\r\n`);
    const upstream = connect(port, HOST);
    client.on("error", () => upstream.destroy());
    upstream.on("error", () => client.destroy());
    client.pipe(upstream).pipe(client);
  });
  const url = `http://${HOST}:${await listen(t, proxy)}`;
  const headers = { "Proxy-Authorization": "Basic dTpw" };
  const send = (ca = pem) =>
    new HttpClient({ tls: () => ({ ca }), proxy: { url, headers } }).send(
      `https://${HOST}:${port}/a?b=c`,
    );
  return { port, requests, connects, send };
}

test("HttpClient times out if the response headers do not arrive", async (t) => {
  const url = `http://${HOST}:${await listen(t, createServer())}`;
  await assert.rejects(new HttpClient().send(url, { headersTimeoutMs: 20 }), {
    name: "HttpTimeoutError",
    message: "timed out waiting for response headers",
  });
});

test("HttpClient times out if the response body stalls", async (t) => {
  const server = createServer((_request, response) => response.write("partial"));
  const url = `http://${HOST}:${await listen(t, server)}`;
  const response = await new HttpClient().open(url, { idleTimeoutMs: 60_000 });
  assert.equal(response.socket.timeout, 60_000);
  // Shorten the timeout only now, so that the request cannot time out on a slow host before the
  // headers arrive.
  response.socket.setTimeout(20);
  await assert.rejects(text(response), {
    name: "HttpTimeoutError",
    message: "timed out waiting for data",
  });
});

test("HttpClient accepts a body of maxBodyBytes and rejects a larger one", async (t) => {
  const body = "x".repeat(1000);
  const server = createServer((_request, response) => response.end(body));
  const url = `http://${HOST}:${await listen(t, server)}`;
  const client = new HttpClient();
  assert.equal(String((await client.send(url, { maxBodyBytes: 1000 })).body), body);
  await assert.rejects(client.send(url, { maxBodyBytes: 999 }), /larger than 999 bytes/);
});

test("HttpClient tunnels TLS with CONNECT and sends proxy headers only to the proxy", async (t) => {
  const { port, requests, connects, send } = await proxiedServer(t, 200);
  const { status, body } = await send();
  assert.deepEqual([status, String(body)], [200, "hello"]);
  const summary = ({ url, headers }: IncomingMessage) => [url, headers["proxy-authorization"]];
  assert.deepEqual(connects.map(summary), [[`${HOST}:${port}`, "Basic dTpw"]]);
  assert.deepEqual(requests.map(summary), [["/a?b=c", undefined]]);
});

test("HttpClient verifies the server's certificate through a tunnel", async (t) => {
  const { requests, send } = await proxiedServer(t, 200);
  await assert.rejects(send(selfSigned("other").pem), CertificateError);
  assert.equal(requests.length, 0);
});

test("HttpClient reports the status with which a proxy rejects CONNECT", async (t) => {
  const { requests, send } = await proxiedServer(t, 407);
  await assert.rejects(send(), /the proxy rejected the connection with status 407/);
  assert.equal(requests.length, 0);
});

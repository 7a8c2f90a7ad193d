/**
 * Checks that slow, oversized or numerous v2 API requests do not stop the member from serving other
 * clients.
 */

import assert from "node:assert/strict";
import { once } from "node:events";
import { request as httpRequest } from "node:http";
import { connect, type Socket } from "node:net";
import { after, before, test } from "node:test";
import { ServerFixture } from "../interop/server-fixture.ts";
import { send } from "./compare-v2.ts";

const WATCHERS = Number(process.env["WATCHERS"] ?? 1000);
/** Number of connections opened concurrently. */
const BATCH = 200;

const fixture = new ServerFixture();
const options = { skip: fixture.skip, timeout: 120_000 };
before(() => fixture.start());
after(() => fixture.stop());

async function assertServes(context: string): Promise<void> {
  const put = {
    method: "PUT",
    path: "/v2/keys/alive",
    body: `value=${encodeURIComponent(context)}`,
  };
  assert.ok((await send(fixture.member.clientUrl, put)).status <= 201, context);
}

/** Opens a raw connection and sends `text`. */
async function open(text: string): Promise<Socket> {
  const socket = connect(fixture.member.clientPort, "127.0.0.1");
  socket.on("error", () => {});
  await once(socket, "connect");
  socket.write(text);
  return socket;
}

async function replyTo(text: string): Promise<string> {
  const socket = await open(text);
  let reply = "";
  socket.on("data", (chunk: Buffer) => {
    reply += chunk.toString("latin1");
  });
  // A connection reset after the response is treated as a normal close.
  await new Promise((resolve) => socket.on("close", resolve));
  return reply;
}

test(`${WATCHERS} idle watchers all receive their event`, options, async () => {
  const { clientPort } = fixture.member;
  const events: Promise<string>[] = [];
  for (let i = 0; i < WATCHERS; i += BATCH) {
    const begun: Promise<unknown>[] = [];
    for (let k = i; k < Math.min(i + BATCH, WATCHERS); k++) {
      const sent = httpRequest({
        host: "127.0.0.1",
        port: clientPort,
        agent: false,
        path: "/v2/keys/bell?wait=true",
      });
      sent.end();
      events.push(
        new Promise((resolve, reject) => {
          sent.on("error", reject);
          sent.on("response", (response) => {
            response.once("data", (chunk: Buffer) => resolve(chunk.toString()));
          });
        }),
      );
      begun.push(once(sent, "response"));
    }
    await Promise.all(begun);
  }
  await assertServes("with watchers");
  await send(fixture.member.clientUrl, {
    method: "PUT",
    path: "/v2/keys/bell",
    body: "value=rings",
  });
  const distinct = new Set(await Promise.all(events));
  assert.equal(distinct.size, 1);
  assert.match([...distinct][0]!, /"value":"rings"/);
});

test("incomplete headers and bodies do not block other clients", options, async () => {
  const sockets = await Promise.all(
    Array.from({ length: 200 }, (_, i) =>
      open(
        i % 2 === 0
          ? "GET /v2/keys/ HTTP/1.1\r\nHost: x\r\nX-Slow: "
          : "PUT /v2/keys/slow HTTP/1.1\r\nHost: x\r\n" +
              "Content-Type: application/x-www-form-urlencoded\r\nContent-Length: 1000\r\n\r\nvalue=",
      ),
    ),
  );
  await assertServes("beside slow requests");
  for (const socket of sockets) socket.destroy();
});

test("oversized URLs, keys and bodies are rejected", options, async () => {
  const long = "x".repeat(2 << 20);
  // The response is empty if the connection was closed before the client finished sending.
  assert.match(
    await replyTo(`GET /v2/keys/${long} HTTP/1.1\r\nHost: x\r\n\r\n`),
    /^(HTTP\/1.1 431 |$)/,
  );
  const deep = "/a".repeat(1500);
  const reply = await send(fixture.member.clientUrl, { method: "PUT", path: `/v2/keys${deep}` });
  assert.equal(reply.status, 400);
  const size = (10 << 20) + 1;
  const head =
    "PUT /v2/keys/big HTTP/1.1\r\nHost: x\r\nContent-Type: application/x-www-form-urlencoded\r\n" +
    `Content-Length: ${size}\r\n\r\n`;
  assert.match(await replyTo(head + "x".repeat(size)), /"cause":"http: POST too large"/);
  await assertServes("after huge requests");
});

test("conflicting length headers cannot smuggle a second request", options, async () => {
  const form = "Content-Type: application/x-www-form-urlencoded\r\n";
  const smuggled = "DELETE /v2/keys/alive HTTP/1.1\r\nHost: x\r\n\r\n";
  await assertServes("before doubled headers");
  for (const lengths of [
    `Content-Length: 7\r\nContent-Length: ${7 + smuggled.length}\r\n`,
    "Content-Length: 7\r\nTransfer-Encoding: chunked\r\n",
  ]) {
    const reply = await replyTo(
      `PUT /v2/keys/double HTTP/1.1\r\nHost: x\r\n${form}${lengths}\r\nvalue=1${smuggled}`,
    );
    assert.match(reply, /^HTTP\/1.1 400 /);
  }
  const alive = await send(fixture.member.clientUrl, { method: "GET", path: "/v2/keys/alive" });
  assert.equal(alive.status, 200);
});

test("percent-encoded paths cannot reach keys outside the user keys", options, async () => {
  const { clientUrl } = fixture.member;
  const put = (path: string) => send(clientUrl, { method: "PUT", path, body: "value=9.9.9" });
  const version = await send(clientUrl, { method: "GET", path: "/version" });
  assert.match((await put("/v2/%6beys/foo")).body, /"key":"\/foo"/);
  const inner = await put("/v2/%6beys/x/v2/keys../0/version");
  assert.match(inner.body, /"key":"\/x\/v2\/keys..\/0\/version"/);
  assert.notEqual((await put("/v2/keys/x/%2e%2e/%2e%2e/0/version")).status, 201);
  assert.deepEqual((await send(clientUrl, { method: "GET", path: "/version" })).body, version.body);
  await assertServes("after escaped paths");
});

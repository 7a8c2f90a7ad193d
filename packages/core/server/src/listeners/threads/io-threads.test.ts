/** The rules of TLS run in both modes through `testInBothModes`. These tests cover the handover itself. */

import assert from "node:assert/strict";
import { createHash, randomBytes } from "node:crypto";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { connect as connectHttp2 } from "node:http2";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { join } from "node:path";
import { Duplex } from "node:stream";
import { buffer, text } from "node:stream/consumers";
import { after, before, describe, type SuiteContext, type TestContext, test } from "node:test";
import { connect as connectTls } from "node:tls";
import { until } from "@kvorum/base/testing";
import { serverSuite } from "@kvorum/http2/server-suite";
import { HANDSHAKE_TIMEOUT_MS } from "../../tls/limits.ts";
import { Authority } from "../../tls/testing/authority.ts";
import {
  closed,
  openSite,
  requestFor,
  type TlsSite,
  temporaryDirectory,
  testInBothModes,
  visit,
  writePair,
} from "../../tls/testing/tls-fixture.ts";
import { IoThreads, MAX_HELLOS_PER_THREAD } from "./io-threads.ts";
import { INPUT_STEP_BYTES, INPUT_WINDOW_BYTES } from "./protocol.ts";
import { borrowThreads, skipThreads as skip } from "./testing/shared-threads.ts";

const authority = await Authority.create();
const issued = await authority.issue({ commonName: "server" });
const filesFor = (t: TestContext) => writePair(temporaryDirectory(t), "server", issued);

describe("Http2Server with I/O threads", { skip }, () => {
  let borrowed: ReturnType<typeof borrowThreads>;
  before(async (t) => {
    borrowed = borrowThreads();
    // The suite's short timeouts must not include the thread's startup.
    const { client, moved } = await connectPair(t, borrowed.threads);
    moved.destroy();
    await closed(client.resume());
  });
  serverSuite((socket) => borrowed.threads.movePlain(socket)!);
  after(() => borrowed.release());
});

/** Connects a client to a socket that `threads` owns. */
async function connectPair(t: Pick<TestContext, "after"> | SuiteContext, threads: IoThreads) {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const client = connect((server.address() as AddressInfo).port, "127.0.0.1").on("error", () => {});
  const [raw] = (await once(server, "connection")) as [Socket];
  server.close();
  const moved = threads.movePlain(raw)!;
  if ("after" in t)
    t.after(() => {
      client.destroy();
      moved.destroy();
    });
  return { client, raw, moved };
}

function threadsFor(t: TestContext): IoThreads {
  const { threads, release } = borrowThreads();
  t.after(release);
  return threads;
}

const digest = (bytes: Uint8Array): string => createHash("sha256").update(bytes).digest("hex");

test("more data than the rings hold arrives intact in both directions", { skip }, async (t) => {
  const threads = threadsFor(t);
  const echoes = Array.from({ length: 8 }, async () => {
    const { client, moved } = await connectPair(t, threads);
    const sent = randomBytes(3 << 20);
    client.write(sent);
    const chunks: Buffer[] = [];
    let count = 0;
    moved.on("data", (chunk: Buffer) => {
      chunks.push(chunk);
      if ((count += chunk.length) === sent.length) moved.end(Buffer.concat(chunks));
    });
    assert.equal(digest(await buffer(client)), digest(sent));
  });
  await Promise.all(echoes);
});

test("a paused connection receives at most one window, and delays no other", {
  skip,
}, async (t) => {
  const threads = threadsFor(t);
  const [flood, other] = [await connectPair(t, threads), await connectPair(t, threads)];
  let count = 0;
  flood.moved.readDirectly((chunk) => {
    count += chunk.length;
    flood.moved.pause();
  });
  flood.moved.resume();
  flood.client.write(Buffer.alloc(32 << 20));
  // Give the thread time to read ahead while this one is busy.
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 50);
  await until(() => count > 0);
  other.moved.pipe(other.moved);
  for (let i = 0; i < 10; i++) {
    other.client.write("x");
    await once(other.client, "data");
  }
  assert.ok(count <= INPUT_WINDOW_BYTES + INPUT_STEP_BYTES, `${count} bytes`);
});

test("a write stays incomplete while the client does not read, and fails after a reset", {
  skip,
}, async (t) => {
  const threads = threadsFor(t);
  const [slow, other] = [await connectPair(t, threads), await connectPair(t, threads)];
  const results: unknown[] = [];
  slow.moved.writeDirectly(new Uint8Array(64 << 20), (error) => results.push(error));
  other.moved.end("served");
  assert.equal(await text(other.client), "served");
  assert.ok(results.length < 1);
  slow.client.resetAndDestroy();
  await closed(slow.raw);
  assert.ok(results.length === 1 && results[0] instanceof Error);
});

test("a child process cannot inherit a moved connection", { skip }, async (t) => {
  const { moved } = await connectPair(t, threadsFor(t));
  const flags = /flags:\s*(\d+)/.exec(
    readFileSync(`/proc/self/fdinfo/${moved.descriptor}`, "latin1"),
  );
  assert.notEqual(Number.parseInt(flags![1]!, 8) & 0o2000000, 0);
});

test("a thread's death is reported, and closes its connections", { skip }, async (t) => {
  const threads = new IoThreads(1);
  threads.start();
  t.after(() => threads.close());
  const { client, raw, moved } = await connectPair(t, threads);
  moved.write("x");
  await once(client, "data");
  await threads.hosts[0]!.worker.terminate();
  assert.match((await threads.failure).message, /^an I\/O thread exited/);
  await Promise.all([closed(client), closed(raw)]);
});

const movedCount = ({ threads }: TlsSite): number => threads?.hosts[0]?.connectionsCount ?? 0;

async function openSession(t: TestContext, url: string) {
  const session = connectHttp2(url, { rejectUnauthorized: false }).on("error", () => {});
  t.after(() => session.destroy());
  await once(session, "remoteSettings");
  return session;
}

for (const isStarting of [false, true]) {
  const when = isStarting ? "during a long startup" : "to a serving member";
  testInBothModes(
    `HTTP/2 connections ${when} are served, and move to a thread if there is one`,
    async (t) => {
      const site = await openSite(t, { files: filesFor(t), servesPlain: true, isStarting });
      await until(() => movedCount(site) === 0);
      if (isStarting) site.listener.serveProbes();
      const opening = ["http", "https"].map((scheme) =>
        openSession(t, `${scheme}://127.0.0.1:${site.port}`),
      );
      if (isStarting) {
        await until(
          () => site.side.starts.queue.startedTotal === 1 && site.side.handshakes.size === 0,
        );
        site.serve();
      }
      for (const session of await Promise.all(opening)) {
        assert.match(await text(session.request({ ":path": "/" })), /secure$/);
      }
      assert.match((await visit(site.port, { ALPNProtocols: ["http/1.1"] })).response, /secure$/);
      assert.equal(movedCount(site), site.threads === null ? 0 : 2);
    },
  );
}

testInBothModes("the request of a client that left during a long startup is not run", async (t) => {
  const site = await openSite(t, { files: filesFor(t), isStarting: true });
  site.listener.serveProbes();
  const { request, ...alpn } = requestFor(site.port);
  const client = connectTls({
    host: "127.0.0.1",
    port: site.port,
    rejectUnauthorized: false,
    ...alpn,
  });
  await once(client, "secureConnect");
  // A GET over HTTP/1.1 would be served, because it has no effects.
  client
    .on("error", () => {})
    .end(typeof request === "string" ? request.replace("GET", "PUT") : request);
  await once(client.resume(), "finish");
  // After two more handshakes, the thread has forwarded the first client's input.
  const later: Promise<unknown>[] = [];
  for (const count of [2, 3]) {
    later.push(openSession(t, `https://127.0.0.1:${site.port}`));
    await until(
      () => site.side.starts.queue.startedTotal === count && site.side.handshakes.size === 0,
    );
  }
  site.serve();
  await Promise.all([closed(client), ...later]);
  assert.deepEqual(site.served, []);
});

testInBothModes("an HTTP/2 connection counts against the limit until it closes", async (t) => {
  const site = await openSite(t, { files: filesFor(t), maxConnections: 1 });
  const session = await openSession(t, `https://127.0.0.1:${site.port}`);
  assert.doesNotMatch((await visit(site.port)).response, /secure$/);
  session.destroy();
  await until(async () => (await visit(site.port)).response.endsWith("secure"));
});

/** Returns the ClientHello of a gRPC client. */
async function clientHello(): Promise<Buffer> {
  const { promise, resolve } = Promise.withResolvers<Buffer>();
  const socket = new Duplex({ read() {}, write: (chunk) => resolve(Buffer.from(chunk)) });
  const client = connectTls({ socket, ALPNProtocols: ["h2"] }).on("error", () => {});
  return promise.finally(() => client.destroy());
}

testInBothModes("a handshake that stalls after a fragmented ClientHello times out", async (t) => {
  const site = await openSite(t, { files: filesFor(t) });
  await until(() => movedCount(site) === 0);
  const hello = await clientHello();
  const client = connect(site.port, "127.0.0.1").on("error", () => {});
  client.write(hello.subarray(0, 100));
  await until(() => site.side.starts.queue.startedTotal === 1);
  client.write(hello.subarray(100));
  await once(client, "data");
  assert.equal(movedCount(site), site.threads === null ? 0 : 1);
  site.time.advance(HANDSHAKE_TIMEOUT_MS);
  await closed(client);
  await until(() => site.lines.length === 1);
  assert.equal(site.lines[0]!.error, "context deadline exceeded");
});

testInBothModes(
  "handshakes beyond the threads' capacity wait in the queue, and all finish",
  async (t) => {
    const site = await openSite(t, { files: filesFor(t) });
    const { starts } = site.side;
    const count = 3 * MAX_HELLOS_PER_THREAD;
    const run = t.mock.method(starts, "run", starts.queue.push.bind(starts.queue));
    const visits = Array.from({ length: count }, () => visit(site.port));
    await until(() => starts.queue.length === count);
    run.mock.restore();
    starts.resume();
    assert.equal(starts.isBlocked(), site.threads !== null);
    for (const { response } of await Promise.all(visits)) assert.match(response, /secure$/);
  },
);

testInBothModes(
  "a rejected client gets no response, and an alert that names the reason",
  async (t) => {
    const trustedCaFile = join(temporaryDirectory(t), "ca.pem");
    writeFileSync(trustedCaFile, authority.cert);
    const site = await openSite(t, { files: { ...filesFor(t), trustedCaFile } });
    const { cert, key } = await (await Authority.create("other")).issue({ commonName: "x" });
    for (const maxVersion of ["TLSv1.2", "TLSv1.3"] as const) {
      const options = { maxVersion, servername: "member.example" };
      const { response } = await visit(site.port, { ...options, cert, key });
      assert.equal(response, "ERR_SSL_TLSV1_ALERT_UNKNOWN_CA", maxVersion);
      assert.equal(site.lines.at(-1)!["server-name"], "member.example");
      const trusted = await authority.issue({ commonName: maxVersion });
      assert.match((await visit(site.port, { ...options, ...trusted })).response, /secure$/);
    }
    assert.deepEqual(site.served, ["TLSv1.2", "TLSv1.3"]);
  },
);

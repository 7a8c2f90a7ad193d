import assert from "node:assert/strict";
import { once } from "node:events";
import { type ClientHttp2Session, connect } from "node:http2";
import net from "node:net";
import { after, before, test } from "node:test";
import { Http2Server, type HttpCall, type StreamCall } from "@kvorum/http2";
import { etcdserverpb } from "@kvorum/proto";
import { Harness } from "../testing/gateway-harness.ts";
import { Http2Exchange } from "./http2-exchange.ts";

let harness: Harness;
let server: Http2Server;
let listener: net.Server;
let session: ClientHttp2Session;

let cutsTold = 0;

function cut(exchange: Http2Exchange): void {
  exchange.onGone(() => cutsTold++);
  exchange.begin(200);
  exchange.write("half");
  exchange.destroy();
}

before(async () => {
  harness = await Harness.start();
  harness.routes.unary("/etcdserverpb.KV/Range", (request, call) =>
    call.respond(etcdserverpb.encodeRangeResponse({ count: request.length })),
  );
  harness.routes.bidiStream("/etcdserverpb.Watch/Watch", (call: StreamCall) => {
    call.onMessage(() => void call.send(etcdserverpb.encodeWatchResponse({ created: true })));
    call.onHalfClose(() => call.end());
  });
  server = new Http2Server({
    routes: harness.routes,
    onHttpRequest: (call) => {
      const exchange = new Http2Exchange(call);
      if (exchange.target === "/cut") cut(exchange);
      else if (exchange.target === "/address") exchange.respond(200, exchange.remoteAddress);
      else harness.edges.clientHandler(exchange);
    },
  });
  listener = net.createServer((socket) => server.accept(socket, null));
  await new Promise<void>((resolve) => listener.listen(0, "127.0.0.1", resolve));
  session = connect(`http://127.0.0.1:${(listener.address() as net.AddressInfo).port}`);
});

after(async () => {
  session.destroy();
  listener.close();
  await server.shutdown(0);
  await harness.stop();
});

function request(
  method: string,
  path: string,
  body = "",
): Promise<{ readonly headers: { [name: string]: unknown }; readonly body: string }> {
  return new Promise((resolve, reject) => {
    const stream = session.request({ ":method": method, ":path": path });
    let headers: { [name: string]: unknown } = {};
    let text = "";
    stream.setEncoding("utf8");
    stream.on("response", (received) => {
      headers = received;
    });
    stream.on("data", (chunk: string) => {
      text += chunk;
    });
    stream.on("end", () => resolve({ headers, body: text }));
    stream.on("error", reject);
    if (method !== "GET") stream.end(body);
  });
}

test("the client router serves HTTP/2 requests", async () => {
  const version = await request("GET", "/version");
  assert.equal(version.headers[":status"], 200);
  assert.equal(version.headers["content-type"], "application/json");
  assert.equal(version.headers["access-control-allow-origin"], "*");
  assert.equal(version.body, '{"etcdserver":"3.7.1","etcdcluster":"3.7.0","storage":"3.7.0"}');
  const missing = await request("GET", "/nosuch");
  assert.equal(`${missing.headers[":status"]} ${missing.body}`, "404 404 page not found\n");
});

test("an HTTP/2 client has the same remote address on all its connections", async () => {
  assert.equal((await request("GET", "/address")).body, "127.0.0.1");
  const addressOf = (address: string): string =>
    new Http2Exchange({ peer: { address }, onCancel() {} } as unknown as HttpCall).remoteAddress;
  assert.deepEqual(["[fe80::1%eth0]:2379", "::1", ""].map(addressOf), ["fe80::1%eth0", "::1", ""]);
});

test("the gateway serves unary and streaming calls over HTTP/2", async () => {
  const range = await request("POST", "/v3/kv/range", '{"key":"YQ=="}');
  assert.equal(range.body, '{"count":"3"}');
  const failed = await request("POST", "/v3/kv/range", "nope");
  assert.equal(failed.headers[":status"], 400);
  const watch = await request("POST", "/v3/watch", "{}{}");
  assert.equal(watch.body, '{"result":{"created":true}}\n{"result":{"created":true}}\n');
});

test("a watch responds while the client keeps its request stream open", async () => {
  const stream = session.request({ ":method": "POST", ":path": "/v3/watch" });
  stream.write("{}");
  const [first] = (await once(stream, "data")) as [Buffer];
  assert.equal(first.toString(), '{"result":{"created":true}}\n');
  stream.end("{}");
  const [second] = (await once(stream, "data")) as [Buffer];
  assert.equal(second.toString(), '{"result":{"created":true}}\n');
  await once(stream, "end");
});

test("an aborted response resets the stream and notifies the handler", async () => {
  const stream = session.request({ ":method": "GET", ":path": "/cut" });
  const [error] = (await once(stream, "error")) as [NodeJS.ErrnoException];
  assert.equal(error.code, "ERR_HTTP2_STREAM_ERROR");
  assert.match(error.message, /NGHTTP2_INTERNAL_ERROR/);
  assert.equal(cutsTold, 1);
});

test("an incomplete request counts toward the gateway's limit until its stream is reset", async () => {
  const { incomplete } = harness.edges.gateway!;
  const turn = () => new Promise((resolve) => setImmediate(resolve));
  const stream = session.request({ ":method": "POST", ":path": "/v3/kv/range" });
  stream.on("error", () => {});
  stream.write(`{"key":"${"A".repeat(1000)}`);
  while (incomplete.heldBytes < 1000) await turn();
  stream.close(8);
  while (incomplete.heldBytes > 0) await turn();
});

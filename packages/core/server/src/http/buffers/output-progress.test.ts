import assert from "node:assert/strict";
import { once } from "node:events";
import { connect as connectHttp2 } from "node:http2";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { type TestContext, test } from "node:test";
import { until } from "@kvorum/base/testing";
import { Http2Server } from "@kvorum/http2";
import { Harness } from "../../testing/gateway-harness.ts";
import type { HttpExchange } from "../exchange.ts";
import { HttpEndpoint } from "../http-endpoint.ts";
import { Http2Exchange } from "../http2-exchange.ts";
import { outputProgress } from "./output-progress.ts";

const skip = process.platform !== "linux" && "needs Linux";

async function listen(t: TestContext, accept: (socket: Socket) => void): Promise<number> {
  const listener = createServer((socket) => {
    t.after(() => socket.destroy());
    accept(socket);
  });
  await once(listener.listen(0, "127.0.0.1"), "listening");
  t.after(() => listener.close());
  return (listener.address() as AddressInfo).port;
}

test("a reader shows progress before the kernel accepts more output", { skip }, async (t) => {
  const exchanges: HttpExchange[] = [];
  const endpoint = new HttpEndpoint({
    handler: (exchange) => void exchanges.push(exchange),
    upgrade: null,
    maxIncompleteHeadersBytes: 10_000,
    handlerFailed: assert.ifError,
  });
  const port = await listen(t, (socket) => endpoint.server.emit("connection", socket));
  const client = connect(port, "127.0.0.1").on("error", () => {});
  t.after(() => client.destroy());
  client.write("GET / HTTP/1.1\r\nHost: a\r\n\r\n");
  await until(() => exchanges.length > 0);
  const exchange = exchanges[0]!;
  assert.equal(outputProgress(exchange), null);
  exchange.respond(200, new Uint8Array(64 << 20));
  await once(client, "readable");
  await until(() => outputProgress(exchange)! < exchange.takenBytes);
  const before = outputProgress(exchange)!;
  await until(() => client.read() !== null && outputProgress(exchange)! > before);
});

test("an HTTP/2 stream without window does not share its connection's progress", {
  skip,
}, async (t) => {
  const harness = await Harness.start();
  t.after(() => harness.stop());
  const exchanges: HttpExchange[] = [];
  const server = new Http2Server({
    routes: harness.routes,
    onHttpRequest: (call) => void exchanges.push(new Http2Exchange(call)),
  });
  const port = await listen(t, (socket) => server.accept(socket, null));
  const session = connectHttp2(`http://127.0.0.1:${port}`, {
    settings: { initialWindowSize: 100 },
  });
  t.after(() => session.destroy());
  session.on("error", () => {});
  session.request().on("error", () => {});
  await until(() => exchanges.length > 0);
  const exchange = exchanges[0]!;
  assert.ok(exchange.outputDescriptor! >= 0);
  exchange.begin(200);
  exchange.write(new Uint8Array(1000));
  assert.equal(exchange.outputDescriptor, -1);
  assert.equal(outputProgress(exchange), 100);
});

import assert from "node:assert/strict";
import { test } from "node:test";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { FakeTime } from "@kvorum/base/testing";
import { GrpcRoutes, type UnaryCall } from "@kvorum/http2";
import type { BodyReader, HttpExchange } from "../http/exchange.ts";
import { Gateway, type GatewayOptions } from "./gateway.ts";

const MAX_BYTES = 10_000;
const PATH = "/v3/kv/put";

setFlagsFromString("--expose-gc");
const collectGarbage = runInNewContext("gc") as () => void;

function start(observer: GatewayOptions["observer"] = {}) {
  const time = new FakeTime();
  const routes = new GrpcRoutes();
  const running: UnaryCall[] = [];
  routes.unary("/etcdserverpb.KV/Put", (_request, call) => running.push(call));
  const limits = { maxIncompleteBytes: MAX_BYTES };
  const gateway = new Gateway({ routes, limits, observer, clock: time, timers: time });
  return { time, running, gateway };
}

/** A request whose body the test sends. Records the response status. */
class Client {
  status: number | null = null;
  body!: BodyReader;
  leave: () => void = () => {};

  constructor(
    gateway: Gateway,
    headers: Readonly<Record<string, string>> = {},
    remoteAddress = "here",
  ) {
    const exchange = {
      method: "POST",
      target: PATH,
      headers: Object.entries(headers),
      remoteAddress,
      isSecure: false,
      tlsCommonName: null,
      isConversation: false,
      bufferedBytes: 0,
      takenBytes: 0,
      header: (name: string) => headers[name],
      setHeader: () => {},
      respond: (status: number) => {
        this.status = status;
      },
      onDrain: () => {},
      onGone: (callback: () => void) => {
        this.leave = callback;
      },
      destroy: () => this.leave(),
      readBody: (reader: BodyReader) => {
        this.body = reader;
      },
    };
    gateway.handle(exchange as unknown as HttpExchange, PATH);
  }

  send(text: string): void {
    this.body.onChunk(Buffer.from(text));
  }
}

const UNFINISHED = `{"value":"${"A".repeat(4000)}`;

test("incomplete requests share one memory limit, and a request that exceeds it is rejected", () => {
  const { gateway, running } = start();
  const clients = Array.from({ length: 3 }, () => new Client(gateway));
  for (const client of clients) client.send(UNFINISHED);
  assert.deepEqual(
    clients.map(({ status }) => status),
    [null, null, 429],
  );
  // The rejection frees capacity for the earlier requests.
  clients[0]!.send('"}');
  clients[0]!.body.onEnd();
  assert.equal(running.length, 1);
});

test("at the limit, requests from the client that holds the most memory are evicted", () => {
  const { gateway } = start();
  const greedy = [new Client(gateway), new Client(gateway)];
  const other = new Client(gateway, {}, "there");
  for (const client of greedy) client.send(UNFINISHED);
  greedy[1]!.send("A".repeat(500));
  other.send(UNFINISHED);
  assert.deepEqual(
    [...greedy, other].map(({ status }) => status),
    [null, 429, null],
  );
});

test("a complete message counts toward the limit until its body ends", () => {
  const { gateway } = start();
  const client = new Client(gateway);
  client.send(`${UNFINISHED}"}`);
  assert.ok(gateway.incomplete.heldBytes >= 3000);
  client.leave();
  assert.equal(gateway.incomplete.heldBytes, 0);
});

test("a running call holds no incomplete bytes, even with data after its message", () => {
  const { gateway, running } = start();
  const client = new Client(gateway);
  client.send("{}\n");
  client.body.onEnd();
  assert.equal(running.length, 1);
  assert.equal(gateway.incomplete.heldBytes, 0);
});

test("a rejected call's data is freed while its client is still connected", async () => {
  const messages: WeakRef<Uint8Array>[] = [];
  const { gateway } = start({
    unaryCallEnded: ({ request }) => void messages.push(new WeakRef(request!)),
  });
  const clients = Array.from({ length: 4 }, () => new Client(gateway));
  for (const client of clients) client.send(`${UNFINISHED}"}`);
  assert.equal(clients[3]!.status, 429);
  await new Promise((resolve) => setImmediate(resolve));
  collectGarbage();
  assert.deepEqual(
    messages.map((message) => message.deref()),
    [undefined],
  );
  clients[3]!.send("A");
});

test("a request's bytes are released however its call terminates", () => {
  const { gateway, running, time } = start();
  const ends: Readonly<Record<string, (client: Client) => void>> = {
    response: (client) => {
      client.send('"}');
      client.body.onEnd();
      running.pop()!.respond(new Uint8Array(0));
    },
    departure: (client) => client.leave(),
    "bad JSON": (client) => client.send('"]'),
    "body that ends early": (client) => client.body.onEnd(),
    "deadline or stall": () => time.advance(60_000),
  };
  for (const [name, end] of Object.entries(ends)) {
    for (const headers of [{}, { "grpc-timeout": "1S" }]) {
      const client = new Client(gateway, headers);
      client.send(UNFINISHED);
      assert.ok(gateway.incomplete.heldBytes > 4000, name);
      end(client);
      assert.equal(gateway.incomplete.heldBytes, 0, name);
      client.send(UNFINISHED);
      assert.equal(gateway.incomplete.heldBytes, 0, `${name}, and more of the body`);
    }
  }
});

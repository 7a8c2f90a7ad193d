import assert from "node:assert/strict";
import { once } from "node:events";
import { createRequire } from "node:module";
import { Socket } from "node:net";
import { after, before, beforeEach, test } from "node:test";
import { setImmediate } from "node:timers/promises";
import type { CancelReason, StreamCall, UnaryCall } from "@kvorum/http2";
import { etcdserverpb } from "@kvorum/proto";
import { type ClientOptions, WebSocket } from "ws";
import { Harness } from "../testing/gateway-harness.ts";
import { gatewayMethods } from "./gateway-routes.ts";
import { protoToJson } from "./proto-to-json.ts";

const KV = "/etcdserverpb.KV";

let harness: Harness;
/** Handler implementations, which each test sets. */
let onRange: (request: Uint8Array, call: UnaryCall) => void;
let onWatch: (call: StreamCall) => void;

before(async () => {
  harness = await Harness.start({ maxRequestBytes: 1_572_864 });
  harness.routes.unary(`${KV}/Range`, (request, call) => onRange(request, call));
  harness.routes.bidiStream("/etcdserverpb.Watch/Watch", (call) => onWatch(call));
});

beforeEach(() => {
  const unexpected = (): never => {
    throw new Error("no call was expected");
  };
  onRange = unexpected;
  onWatch = unexpected;
});

after(() => harness.stop());

const respond = (call: UnaryCall): void =>
  call.respond(etcdserverpb.encodeRangeResponse({ count: 1 }));

interface Conversation {
  readonly socket: WebSocket;
  readonly frames: string[];
  readonly closed: Promise<number>;
  /** Resolves with the frame at the given 0-based index. */
  frame(index: number): Promise<string>;
}

function converse(
  path: string,
  protocols: string[] = [],
  options: ClientOptions = {},
): Conversation {
  const url = `ws://127.0.0.1:${harness.ports.client}${path}`;
  const socket = new WebSocket(url, protocols, options);
  const frames: string[] = [];
  const waiting: (() => void)[] = [];
  socket.on("message", (data, isBinary) => {
    assert.equal(isBinary, false);
    frames.push(data.toString());
    for (const resolve of waiting.splice(0)) resolve();
  });
  const closed = new Promise<number>((resolve) => socket.on("close", resolve));
  return {
    socket,
    frames,
    closed,
    async frame(index) {
      while (frames.length <= index) await new Promise<void>((resolve) => waiting.push(resolve));
      return frames[index]!;
    },
  };
}

test("a watch spans several frames and takes its token from the subprotocol", async () => {
  let reason: CancelReason | null = null;
  onWatch = (call) => {
    assert.equal(call.metadata("authorization"), "tok.1");
    call.onMessage((bytes) => {
      const { createRequest } = etcdserverpb.decodeWatchRequest(bytes);
      call.send(etcdserverpb.encodeWatchResponse({ watchId: createRequest!.watchId }));
    });
    call.onCancel((why) => {
      reason = why;
    });
  };
  const { socket, frame } = converse("/v3beta/watch", ["Bearer", "tok.1"]);
  await new Promise((resolve) => socket.on("open", resolve));
  assert.equal(socket.protocol, "Bearer");
  socket.send('{"create_request":{"watch_id":5}}');
  assert.equal(await frame(0), '{"result":{"watch_id":"5"}}');
  socket.send(Buffer.from('{"create_request":{"watch_id":6}}'));
  assert.equal(await frame(1), '{"result":{"watch_id":"6"}}');
  socket.close();
  while (reason === null) await setImmediate();
  assert.equal(reason, "closed");
});

test("the messages of one tick are separate frames in one socket write", async (t) => {
  onWatch = (call) => {
    call.onMessage(() => {
      for (let i = 1n; i <= 20n; i++) call.send(etcdserverpb.encodeWatchResponse({ watchId: i }));
    });
  };
  const { socket, frame } = converse("/v3/watch");
  await new Promise((resolve) => socket.on("open", resolve));
  socket.send("{}");
  const writes = t.mock.method(Socket.prototype as Required<Socket>, "_writev");
  assert.equal(await frame(19), '{"result":{"watch_id":"20"}}');
  assert.equal(writes.mock.callCount(), 1);
  socket.close();
});

test("a long line is still a single message", async () => {
  const message = etcdserverpb.encodeRangeResponse({ kvs: [{ value: new Uint8Array(1_000_000) }] });
  const { response } = gatewayMethods.get("/v3/kv/range")!;
  onWatch = (call) => {
    call.onMessage(() => {
      const kv = { value: new Uint8Array(1_000_000) };
      call.send(etcdserverpb.encodeWatchResponse({ events: [{ kv }] }));
      call.send(etcdserverpb.encodeWatchResponse({ watchId: 1n }));
    });
  };
  onRange = (_request, call) => call.respond(message);
  const watch = converse("/v3/watch", []);
  await new Promise((resolve) => watch.socket.on("open", resolve));
  watch.socket.send("{}");
  assert.ok((await watch.frame(0)).length > 1_000_000);
  assert.equal(await watch.frame(1), '{"result":{"watch_id":"1"}}');
  watch.socket.close();
  const range = converse("/v3/kv/range", []);
  await new Promise((resolve) => range.socket.on("open", resolve));
  range.socket.send("{}");
  assert.equal(await range.frame(0), protoToJson(response, message));
  assert.equal(await range.closed, 1000);
});

test("unary calls respond to the first frame and close, and the cookie's token takes precedence", async () => {
  let token: string | undefined;
  onRange = (_request, call) => {
    token = call.metadata("authorization");
    respond(call);
  };
  const { socket, frame, closed } = converse("/v3/kv/range", ["Bearer", "other"], {
    headers: { Cookie: "a=b; token=tok.2", Authorization: "ignored" },
  });
  await new Promise((resolve) => socket.on("open", resolve));
  socket.send('{"key":"YQ=="}');
  assert.equal(await frame(0), '{"count":"1"}');
  assert.equal(await closed, 1000);
  assert.equal(token, "tok.2");
});

test("errors are sent as frames, and oversized messages close the connection", async () => {
  const unknown = converse("/v3/nosuch");
  assert.equal(await unknown.frame(0), '{"code":5,"message":"Not Found"}');
  await unknown.closed;
  const malformed = converse("/v3/kv/range");
  await new Promise((resolve) => malformed.socket.on("open", resolve));
  malformed.socket.send("nope");
  assert.match(await malformed.frame(0), /^\{"code":3,/);
  await malformed.closed;
  const huge = converse("/v3/kv/range");
  await new Promise((resolve) => huge.socket.on("open", resolve));
  huge.socket.on("error", () => {});
  huge.socket.send(" ".repeat(18_000_000));
  assert.equal(await huge.closed, 1009);
});

test("access checks run before the upgrade", async () => {
  const strict = await Harness.start({ hostWhitelist: ["good.example"] });
  try {
    const socket = new WebSocket(`ws://127.0.0.1:${strict.ports.client}/v3/watch`);
    const status = await new Promise((resolve) => {
      socket.on("error", () => {});
      socket.on("unexpected-response", (_request, response) => {
        resolve(response.statusCode);
        response.destroy();
      });
    });
    assert.equal(status, 421);
  } finally {
    await strict.stop();
  }
});

test("the WebSocket library copies a fragment instead of retaining the chunk that contained it", async () => {
  const { Receiver } = createRequire(import.meta.url)("ws");
  const receiver = new Receiver();
  const message = once(receiver, "message");
  const chunk = Buffer.from("\x01\x01a", "latin1");
  receiver.write(chunk);
  chunk.fill("!");
  receiver.write(Buffer.from("\x80\x01b", "latin1"));
  assert.equal(String((await message)[0]), "ab");
});

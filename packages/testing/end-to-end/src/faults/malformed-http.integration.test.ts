/**
 * Sends bad input to a member's HTTP endpoints: the JSON gateway with its streams and WebSockets,
 * unusual request targets, and the peer and metrics ports. Checks guarantee P14 while a
 * well-behaved client runs concurrently.
 */

import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "@kvorum/base";
import { etcdserverpb } from "@kvorum/proto";
import { freePorts } from "@kvorum/testkit";
import { gatewayJson, randomMessage } from "./any-message.ts";
import { AttackedMember } from "./attacked-member.ts";
import { Attacker, PREFACE } from "./attacker.ts";

const SEED = 8_080;
const DAMAGED_PER_PATH = 25;

const target = new AttackedMember({
  flags: async () => {
    const [port] = await freePorts(1);
    return ["--listen-metrics-urls", `http://127.0.0.1:${port}`];
  },
});
const { skip } = target;

/**
 * Sends one request on a new connection and returns everything received until the server closes the
 * connection.
 */
async function exchange(text: string | Uint8Array, port = target.clientPort): Promise<string> {
  using attacker = await Attacker.connect(port);
  attacker.send(Buffer.from(text as string, "latin1"));
  await attacker.closed();
  return attacker.received.toString("latin1");
}

function request(target: string, body: string, headers = ""): string {
  return (
    `POST ${target} HTTP/1.1\r\nHost: a\r\nConnection: close\r\n${headers}` +
    `Content-Length: ${Buffer.byteLength(body, "latin1")}\r\n\r\n${body}`
  );
}

const statusOf = (response: string): number =>
  Number(/^HTTP\/1\.1 (\d{3}) /.exec(response)?.[1] ?? 0);

test("the router responds to unusual request targets", { skip }, async () => {
  const targets: readonly (readonly [target: string, status: number])[] = [
    ["/health?serializable=%zz&exclude=%", 200],
    ["/health?exclude=NOSPACE&exclude=&exclude=nonsense", 200],
    ["/livez?verbose&verbose=%ff&exclude=%00", 200],
    ["/livez/serializable_read/", 404],
    ["/readyz/../readyz", 301],
    ["//health", 301],
    ["/%68ealth", 200],
    ["/health%00", 404],
    // Bytes above 127 must be percent-encoded in a request target.
    ["/health\u00ff", 400],
    ["/v3/kv/range/", 404],
    ["/v3/kv/%72ange", 200],
    ["/v3", 301],
    ["/v3/__proto__", 404],
    ["/v3/constructor/prototype", 404],
    ["/metrics?x[]=1", 200],
    ["/debug/vars?a=b", 200],
    ["*", 400],
  ];
  const wrong: string[] = [];
  for (const [target, status] of targets) {
    const response = await exchange(
      `GET ${target} HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n`,
    );
    const got = statusOf(response);
    // A GET on a gateway path returns Not Implemented, whichever RPC it names.
    const allowed = target.startsWith("/v3/kv/%") ? [404, 501] : [status];
    if (!allowed.includes(got)) wrong.push(`${target}: ${got}`);
  }
  assert.deepEqual(wrong, []);
  await target.unharmed();
});

test("corrupt JSON sent to any gateway path gets an expected status", { skip }, async (t) => {
  t.diagnostic(`seed ${SEED}`);
  const random = new SeededRandom(SEED);
  const paths: readonly (readonly [path: string, method: string])[] = [
    ["/v3/kv/range", "Range"],
    ["/v3/kv/put", "Put"],
    ["/v3/kv/txn", "Txn"],
    ["/v3/lease/grant", "LeaseGrant"],
    ["/v3/lease/timetolive", "LeaseTimeToLive"],
    ["/v3/maintenance/hashkv", "HashKV"],
    ["/v3/maintenance/status", "Status"],
    ["/v3/cluster/member/list", "MemberList"],
  ];
  const statuses = new Map<number, number>();
  for (const [path, name] of paths) {
    const method = etcdserverpb.methods.find((candidate) => candidate.method === name)!;
    for (let i = 0; i < DAMAGED_PER_PATH; i++) {
      const json = JSON.stringify(
        gatewayJson(method.request, randomMessage(method.request, random)),
      );
      // Skip deletions, which would remove the well-behaved client's keys.
      const body = damagedText(json, random);
      if (/delete/.test(body)) continue;
      const response = await exchange(request(path, body));
      const status = statusOf(response);
      statuses.set(status, (statuses.get(status) ?? 0) + 1);
      assert.ok(
        [200, 400, 404, 429].includes(status),
        `${path} ${body}: ${response.slice(0, 300)}`,
      );
    }
  }
  t.diagnostic(JSON.stringify(Object.fromEntries(statuses)));
  await target.unharmed();
});

function damagedText(text: string, random: SeededRandom): string {
  let result = text;
  for (let i = random.below(3); i >= 0; i--) {
    const at = random.below(result.length + 1);
    const insert = random.pick([
      '"',
      "{",
      "}",
      "[",
      "]",
      ",",
      ":",
      "\\",
      "\0",
      "\xff",
      "1e999",
      "null",
    ]);
    result = random.chance(1, 2)
      ? result.slice(0, at) + insert + result.slice(at)
      : result.slice(0, at) + result.slice(at + 1 + random.below(4));
  }
  return result;
}

test("gateway streams close on invalid JSON and on an unterminated value", { skip }, async () => {
  const create = '{"create_request":{"key":"aG9uZXN0LzE="}}';
  const chunk = (text: string): string => `${text.length.toString(16)}\r\n${text}\r\n`;
  const head = "POST /v3/watch HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n";
  for (const body of ["nonsense", "[]", "null", '{"create_request":1}', "}{"]) {
    using attacker = await Attacker.connect(target.clientPort);
    attacker.send(Buffer.from(head + chunk(body)));
    assert.ok(await attacker.until(() => attacker.received.length > 0), body);
    assert.equal(statusOf(attacker.received.toString("latin1")), 400, body);
  }
  {
    using attacker = await Attacker.connect(target.clientPort);
    attacker.send(Buffer.from(head + chunk(create)));
    const text = (): string => attacker.received.toString("latin1");
    assert.ok(await attacker.until(() => /"created":true/.test(text())), text());
    attacker.send(Buffer.from(chunk("nonsense")));
    // The stream either fails or continues as if the client had half-closed it.
    await target.honest.verify(2);
  }
  // An unterminated string is rejected at the size limit, long before memory runs out. A client
  // that keeps sending may lose the response when the connection closes.
  using attacker = await Attacker.connect(target.clientPort);
  attacker.send(Buffer.from(`${head}${chunk('{"create_request":{"key":"')}`));
  const filler = Buffer.from(chunk("A".repeat(1 << 20)));
  const isDone = (): boolean => attacker.isClosed || attacker.received.length > 0;
  for (let i = 0; i < 40 && !isDone(); i++) {
    attacker.send(filler);
    await attacker.until(() => attacker.socket.writableLength === 0 || isDone(), 50);
  }
  assert.ok(await attacker.closed(), "the connection was not closed");
  assert.ok([0, 429].includes(statusOf(attacker.received.toString("latin1"))));
  await target.unharmed();
});

const HANDSHAKE =
  "GET /v3/watch HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n" +
  "Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n\r\n";

/** Builds a client WebSocket frame. Omitted options default to valid values. */
function wsFrame(options: {
  opcode: number;
  payload?: string;
  fin?: boolean;
  reserved?: number;
  masked?: boolean;
  length?: bigint;
}): Buffer {
  const { opcode, payload = "", fin = true, reserved = 0, masked = true } = options;
  const bytes = Buffer.from(payload, "latin1");
  const first = (fin ? 0x80 : 0) | (reserved << 4) | opcode;
  const head: number[] = [first];
  const mask = masked ? 0x80 : 0;
  if (options.length !== undefined) {
    head.push(mask | 127);
    for (let shift = 56n; shift >= 0n; shift -= 8n) {
      head.push(Number((options.length >> shift) & 0xffn));
    }
  } else if (bytes.length < 126) head.push(mask | bytes.length);
  else head.push(mask | 126, bytes.length >> 8, bytes.length & 255);
  // An all-zero mask leaves the payload unchanged.
  return Buffer.concat([Buffer.from(head), Buffer.alloc(masked ? 4 : 0), bytes]);
}

test("malformed WebSocket frames close the connection", { skip }, async () => {
  const create = wsFrame({ opcode: 1, payload: '{"create_request":{"key":"aG9uZXN0LzE="}}' });
  const cases: readonly (readonly [name: string, bytes: Buffer])[] = [
    ["not masked", wsFrame({ opcode: 1, payload: "{}", masked: false })],
    ["a reserved bit", wsFrame({ opcode: 1, payload: "{}", reserved: 4 })],
    ["a reserved opcode", wsFrame({ opcode: 3, payload: "{}" })],
    ["a reserved control opcode", wsFrame({ opcode: 11 })],
    ["a fragmented ping", wsFrame({ opcode: 9, fin: false })],
    ["a ping of 126 bytes", wsFrame({ opcode: 9, payload: "x".repeat(126) })],
    ["a continuation of nothing", wsFrame({ opcode: 0, payload: "{}" })],
    [
      "a message inside a message",
      Buffer.concat([
        wsFrame({ opcode: 1, payload: "{", fin: false }),
        wsFrame({ opcode: 1, payload: "{}" }),
      ]),
    ],
    ["a length of 2^63", wsFrame({ opcode: 1, length: 2n ** 63n })],
    ["a length of 2^40", wsFrame({ opcode: 1, length: 2n ** 40n })],
    ["a close of one byte", wsFrame({ opcode: 8, payload: "x" })],
    ["a good close", wsFrame({ opcode: 8, payload: "\x03\xe8" })],
  ];
  const wrong: string[] = [];
  for (const [name, bytes] of cases) {
    for (const first of [Buffer.alloc(0), create]) {
      using attacker = await Attacker.connect(target.clientPort);
      attacker.send(Buffer.from(HANDSHAKE));
      const isOpen = await attacker.until(() => attacker.received.includes("\r\n\r\n"));
      assert.ok(isOpen && statusOf(attacker.received.toString("latin1")) === 101, name);
      attacker.send(first, bytes);
      if (!(await attacker.closed())) wrong.push(name);
    }
  }
  assert.deepEqual(wrong, []);
  await target.unharmed();
});

test("invalid WebSocket handshakes are rejected", { skip }, async () => {
  for (const [from, to] of [
    ["Sec-WebSocket-Version: 13\r\n", ""],
    ["Sec-WebSocket-Version: 13", "Sec-WebSocket-Version: 99"],
    ["Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n", ""],
    ["Connection: Upgrade", "Connection: close"],
    ["GET ", "POST "],
    ["/v3/watch", "/nowhere"],
  ] as const) {
    const text = HANDSHAKE.replace(from, to);
    using attacker = await Attacker.connect(target.clientPort);
    attacker.send(Buffer.from(text));
    assert.ok(await attacker.until(() => attacker.received.length > 0), text);
    const status = statusOf(attacker.received.toString("latin1"));
    assert.ok(status >= 400 && status <= 501, `${to}: ${status}`);
  }
  await target.unharmed();
});

test("the peer and metrics ports survive the same garbage", { skip }, async (t) => {
  t.diagnostic(`seed ${SEED}`);
  const random = new SeededRandom(SEED);
  const { argv } = target.process;
  for (const flag of ["--listen-peer-urls", "--listen-metrics-urls"]) {
    const port = Number(new URL(argv[argv.indexOf(flag) + 1]!).port);
    for (let i = 0; i < 60; i++) {
      using attacker = await Attacker.connect(port);
      attacker.send(random.bytes(1 + random.below(400)));
      attacker.socket.end();
      await attacker.closed(2_000);
    }
    // These ports do not serve gRPC, even after an HTTP/2 preface.
    using attacker = await Attacker.connect(port);
    attacker.send(PREFACE);
    assert.ok(await attacker.closed());
    const paths = [
      "/raft",
      "/raft/snapshot",
      "/raft/stream/message/1",
      "/members",
      "/leases",
      "/v3/kv/put",
      "/nowhere",
    ];
    for (const path of paths) {
      const response = await exchange(request(path, "\x00\xff".repeat(500)), port);
      const status = statusOf(response);
      assert.ok(
        status >= 200 && status <= 501 && status !== 500,
        `${path}: ${response.slice(0, 200)}`,
      );
    }
    assert.equal(statusOf(await exchange(request("/v3/kv/put", '{"key":"YQ=="}'), port)), 404);
  }
  await target.unharmed();
});

test("memory returns to its baseline", { skip }, async (t) => {
  await target.unharmed();
  await target.givesMemoryBack(t);
});

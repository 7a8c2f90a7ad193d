import assert from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, createServer, type LookupFunction } from "node:net";
import { test } from "node:test";
import { isServerAbsent } from "./absence.ts";

const timeoutMs = 60_000;

test("a server is absent if it refuses the connection, but not if it is unresponsive", async () => {
  const server = createServer((socket) => socket.resume()).listen(0, "127.0.0.1");
  await once(server, "listening");
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  assert.equal(await isServerAbsent(url, { timeoutMs }), false);
  await once(server.close(), "close");
  assert.equal(await isServerAbsent(url, { timeoutMs }), true);
});

test("an unknown host name proves absence, but a DNS failure or a timeout does not", async () => {
  const failing =
    (message: string): LookupFunction =>
    (_name, _options, callback) =>
      setImmediate(() => callback(Object.assign(new Error(message), { code: "ENOTFOUND" }), ""));
  const check = (lookup: LookupFunction, limitMs = timeoutMs) =>
    isServerAbsent("https://etcd-1.test:2379", { timeoutMs: limitMs, lookup });
  assert.equal(await check(failing("lookup etcd-1.test: no such host")), true);
  assert.equal(await check(failing("lookup etcd-1.test: request timed out")), false);
  const keepAlive = setTimeout(() => {}, timeoutMs);
  assert.equal(await check(() => {}, 1), false);
  clearTimeout(keepAlive);
});

import assert from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { test } from "node:test";
import { createClient } from "./create-client.ts";

test("each connection re-reads the certificates, in case they were renewed", async () => {
  const rejecting = createServer((socket) => socket.destroy()).listen(0, "127.0.0.1");
  await once(rejecting, "listening");
  const endpoints = `127.0.0.1:${(rejecting.address() as AddressInfo).port}`;
  let reads = 0;
  const tls = {
    get serverName(): string {
      reads++;
      return "etcd";
    },
  };
  using client = createClient({ endpoints, tls, timeoutMs: null });
  const before = reads;
  const connecting = assert.rejects(client.connect());
  for (let connections = 0; connections < 2; connections++) await once(rejecting, "connection");
  assert.ok(reads > before + 1);
  client.close();
  await connecting;
  rejecting.close();
});

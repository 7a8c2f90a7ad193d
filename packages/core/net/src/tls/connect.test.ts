import assert from "node:assert/strict";
import { once } from "node:events";
import type { AddressInfo } from "node:net";
import { test } from "node:test";
import { createServer } from "node:tls";
import { Pki, pairOf, pems } from "../testing/matrix-case.ts";
import { remoteAlertText } from "./alerts.ts";
import { connectTls } from "./connect.ts";
import { localChain } from "./local-chain.ts";

const pki = new Pki("of the test");
const root = pki.root();
const upper = pki.intermediate(root);
const lower = pki.intermediate(upper);
const leaf = pki.leaf(lower);

test("a server whose certificate is rejected receives an alert", async (t) => {
  const server = createServer(pairOf(leaf)).listen(0, "127.0.0.1");
  t.after(() => server.close());
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  const socket = connectTls({ host: "127.0.0.1", port }, { ca: root.pem }, assert.fail);
  const [[local], [remote]] = await Promise.all([
    once(socket, "error"),
    once(server, "tlsClientError"),
  ]);
  assert.match(local.message, /unknown authority/);
  assert.equal(remoteAlertText(remote), "remote error: tls: bad certificate");
});

test("the local chain is sorted, and completed from the CA file without the root", () => {
  const sorted = pems([leaf, lower, upper]);
  assert.equal(String(localChain(pems([leaf, upper, lower]))), sorted);
  assert.equal(String(localChain(leaf.pem, pems([root, upper, lower]))), sorted);
  assert.equal(String(localChain(pems([leaf, upper]), lower.pem)), sorted);
  const namesake = pki.intermediate(upper);
  assert.equal(String(localChain(leaf.pem, namesake.pem)), leaf.pem);
});

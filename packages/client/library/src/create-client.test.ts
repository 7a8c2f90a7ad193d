import assert from "node:assert/strict";
import { once } from "node:events";
import type { AddressInfo } from "node:net";
import { test } from "node:test";
import { createServer, type TLSSocket } from "node:tls";
import { Pki, pairOf } from "@kvorum/net/testing";
import { createClient } from "./create-client.ts";

test("each connection re-reads the certificates, in case they were renewed", async (t) => {
  const pki = new Pki("of the renewal");
  const ca = pki.root();
  const options = { ...pairOf(pki.leaf(ca)), ca: ca.pem, requestCert: true, ALPNProtocols: ["h2"] };
  const server = createServer(options).listen(0, "127.0.0.1");
  t.after(() => server.close());
  await once(server, "listening");
  const issue = (commonName: string) => pairOf(pki.leaf(ca, { commonName }));
  const tls = { ca: ca.pem, ...issue("old") };
  const endpoints = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  using client = createClient({ endpoints, tls, timeoutMs: null });
  const connecting = assert.rejects(client.connect());

  const presented = [];
  while (presented.length < 2) {
    const [socket] = (await once(server, "secureConnection")) as [TLSSocket];
    presented.push(socket.getPeerCertificate().subject.CN);
    Object.assign(tls, issue("renewed"));
    socket.destroy();
  }
  client.close();
  await connecting;
  assert.deepEqual(presented, ["old", "renewed"]);
});

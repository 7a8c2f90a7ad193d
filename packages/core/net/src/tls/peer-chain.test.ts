import assert from "node:assert/strict";
import { once } from "node:events";
import type { AddressInfo } from "node:net";
import { test } from "node:test";
import { connect, createServer, type TLSSocket } from "node:tls";
import {
  authorityKeyId,
  subjectKeyId,
  type TestCertificate,
} from "../testing/certificate-builder.ts";
import { Pki, pairOf } from "../testing/matrix-case.ts";
import { TrustStore } from "../x509/trust-store.ts";
import { type PeerSocket, verifyPeer } from "./peer-chain.ts";

const pki = new Pki("of the test");
const root = pki.root();
const first = pki.intermediate(root);
const renewed = pki.intermediate(root, { keys: first.keys }, subjectKeyId(first.keys));
const expired = pki.intermediate(root, { keys: first.keys, hours: [-2, -1] });
/** Names the serial number of `first`, so Node does not link it to `renewed`. */
const leaf = pki.leaf(first, {}, authorityKeyId(first, true));

function verify(socket: PeerSocket): number | undefined {
  const trusted = new TrustStore([root.der]);
  return verifyPeer(socket, { trusted, role: "client", nowMs: Date.now() })?.length;
}

/** A connection on which Node has linked the first `linkedCount` certificates. */
function fakeSocket(presented: readonly TestCertificate[], linkedCount: number): PeerSocket {
  const link = ([head, ...rest]: readonly TestCertificate[]): object | undefined =>
    head && { raw: head.der, issuerCertificate: link(rest) };
  return {
    getPeerCertificate: () => link(presented.slice(0, linkedCount)),
    getPeerX509Certificate: () => link(presented),
  } as PeerSocket;
}

const UNKNOWN = /unknown authority/;

test("the presented chain is verified if the linked one fails", () => {
  assert.throws(() => verify(fakeSocket([leaf], 1)), UNKNOWN);
  assert.equal(verify(fakeSocket([leaf, renewed], 1)), 2);
  assert.equal(verify(fakeSocket([leaf, expired, renewed], 2)), 3);
  assert.throws(() => verify(fakeSocket([leaf, expired], 2)), /expired/);
  assert.throws(() => verify(fakeSocket([leaf, expired], 1)), /expired/);
});

test("a renewed intermediate is accepted on a real connection", async (t) => {
  const options = { requestCert: true, rejectUnauthorized: false };
  const server = createServer({ ...pairOf(leaf), ...options }).listen(0, "127.0.0.1");
  t.after(() => server.close());
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  const client = connect({ host: "127.0.0.1", port, ...pairOf(leaf, renewed), ...options });
  t.after(() => client.destroy());
  const [socket] = (await once(server, "secureConnection")) as [TLSSocket];
  socket.on("error", () => socket.destroy());
  assert.equal(verify(socket), 2);
});

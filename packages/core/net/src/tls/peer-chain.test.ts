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
import { type PeerSocket, PeerVerifier } from "./peer-chain.ts";

const pki = new Pki("of the test");
const root = pki.root();
const first = pki.intermediate(root);
const renewed = pki.intermediate(root, { keys: first.keys }, subjectKeyId(first.keys));
const expired = pki.intermediate(root, { keys: first.keys, hours: [-2, -1] });
/** Names the serial number of `first`, so Node does not link it to `renewed`. */
const leaf = pki.leaf(first, {}, authorityKeyId(first, true));

function verify(verifier: PeerVerifier, socket: PeerSocket): number | undefined {
  const trusted = new TrustStore([root.der]);
  return verifier.verify(socket, { trusted, role: "client", nowMs: Date.now() })?.length;
}

/** A connection on which Node has linked the first `linkedCount` certificates. */
function fakeSocket(leaks: boolean, presented: readonly TestCertificate[], linkedCount: number) {
  const link = ([head, ...rest]: readonly TestCertificate[]): object | undefined =>
    head && { raw: head.der, issuerCertificate: link(rest) };
  const socket = {
    readsCount: 0,
    getPeerCertificate: () => link(presented.slice(0, linkedCount)),
    getPeerX509Certificate: () =>
      link(socket.readsCount++ > 0 && leaks ? presented.slice(0, 1) : presented),
  };
  return socket as typeof socket & PeerSocket;
}

const UNKNOWN = /unknown authority/;

test("without the leak, the presented chain is verified with no budget and no cache", () => {
  const verifier = new PeerVerifier(1);
  verifier.onBudgetExhausted = assert.fail;
  assert.throws(() => verify(verifier, fakeSocket(false, [leaf], 1)), UNKNOWN);
  for (let round = 0; round < 3; round++) {
    assert.equal(verify(verifier, fakeSocket(false, [leaf, renewed], 1)), 2);
    assert.equal(verify(verifier, fakeSocket(false, [leaf, expired, renewed], 2)), 3);
    assert.throws(() => verify(verifier, fakeSocket(false, [leaf, expired], 2)), /expired/);
    assert.throws(() => verify(verifier, fakeSocket(false, [leaf, expired], 1)), /expired/);
  }
});

test("with the leak, chains are read within a budget, whose end is reported once", () => {
  const verifier = new PeerVerifier(10_000);
  let reportsCount = 0;
  verifier.onBudgetExhausted = () => reportsCount++;
  assert.equal(verify(verifier, fakeSocket(true, [leaf, expired, renewed], 2)), 3);
  const unlinked = fakeSocket(true, [leaf, renewed], 1);
  assert.throws(() => verify(verifier, unlinked), UNKNOWN);
  assert.deepEqual([unlinked.readsCount, reportsCount], [0, 0]);

  const foreign = pki.intermediate(pki.root());
  const rejected = Array.from({ length: 40 }, () =>
    fakeSocket(true, [pki.leaf(foreign), foreign], 2),
  );
  for (const socket of rejected) assert.throws(() => verify(verifier, socket), UNKNOWN);
  assert.deepEqual([rejected[0]!.readsCount, rejected.at(-1)!.readsCount, reportsCount], [1, 0, 1]);
  assert.equal(verify(verifier, fakeSocket(true, [leaf, expired, renewed], 2)), 3, "it is cached");
});

test("a renewed intermediate is accepted if this version of Node does not leak", async (t) => {
  const options = { requestCert: true, rejectUnauthorized: false };
  const server = createServer({ ...pairOf(leaf), ...options }).listen(0, "127.0.0.1");
  t.after(() => server.close());
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  const accept = async (): Promise<TLSSocket> => {
    const client = connect({ host: "127.0.0.1", port, ...pairOf(leaf, renewed), ...options });
    t.after(() => client.destroy());
    const [socket] = (await once(server, "secureConnection")) as [TLSSocket];
    socket.on("error", () => socket.destroy());
    return socket;
  };
  const [probe, socket] = [await accept(), await accept()];
  probe.getPeerX509Certificate();
  if (probe.getPeerX509Certificate()?.issuerCertificate) {
    assert.equal(verify(new PeerVerifier(), socket), 2);
  } else assert.throws(() => verify(new PeerVerifier(), socket), UNKNOWN);
});

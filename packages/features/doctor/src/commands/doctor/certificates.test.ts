import assert from "node:assert/strict";
import { once } from "node:events";
import type { AddressInfo } from "node:net";
import { test } from "node:test";
import { createServer } from "node:tls";
import { Pki, pairOf } from "@kvorum/net/testing";
import { localCertificates, presentedCertificate } from "./certificates.ts";

test("the intermediate CA that issued a certificate is examined, unless it has been renewed", async (t) => {
  const pki = new Pki("of doctor");
  const root = pki.root();
  const old = pki.intermediate(root, { hours: [-1, 48] });
  const renewed = pki.intermediate(root, { keys: old.keys, hours: [-1, 4800] });
  const namesake = pki.intermediate(root, { hours: [-1, 4800] });
  const leaf = pki.leaf(old);
  for (const [chain, cas, expectedDays] of [
    [[leaf, old, root], [root], [2]],
    [[leaf, namesake, old], [root, namesake], [2]],
    [[leaf, old, renewed], [root], [200]],
    [[leaf, old], [root, renewed], []],
    [[pki.leaf(root), root], [], []],
  ] as const) {
    const pair = pairOf(chain[0], ...chain.slice(1));
    const ca = Buffer.from(cas.map(({ pem }) => pem).join(""));
    const server = createServer(pair, (socket) => socket.on("error", () => {}));
    await once(server.listen(0, "127.0.0.1"), "listening");
    t.after(() => server.close());
    const url = `https://127.0.0.1:${(server.address() as AddressInfo).port}`;
    for (const found of [
      await presentedCertificate("server", url, { tls: { ca }, timeoutMs: 60_000 }),
      localCertificates({ cert: Buffer.from(pair.cert), ca }),
    ]) {
      const days = found
        .filter(({ role }) => role === "intermediate CA")
        .map(({ notAfterMs, notBeforeMs }) => Math.floor((notAfterMs - notBeforeMs) / 86_400_000));
      assert.deepEqual(days, expectedDays);
    }
  }
});

test("an old CA is examined only while it verifies a certificate in use", () => {
  const pki = new Pki("of a CA replacement");
  const old = pki.root({ hours: [-1, 48] });
  const renewed = pki.root({ keys: old.keys, hours: [-1, 2400] });
  const next = pki.root({ hours: [-1, 4800] });
  const intermediate = pki.intermediate(old, { hours: [-1, 4800] });
  const crossSigned = pki.intermediate(next, { keys: intermediate.keys, hours: [-1, 4800] });
  const expiring = pki.intermediate(next, { keys: intermediate.keys, hours: [-1, 48] });
  for (const [chain, cas, expectedDays] of [
    [[pki.leaf(old)], [old, next], [2]],
    [[pki.leaf(old), old], [next, old], [2]],
    [[pki.leaf(intermediate), intermediate], [old, next], [2]],
    [[pki.leaf(old)], [old, renewed, next], [100]],
    [[pki.leaf(next)], [old, next], []],
    [[pki.leaf(intermediate), intermediate, crossSigned], [old, next], []],
    [[pki.leaf(crossSigned), crossSigned], [expiring, next], []],
    [[pki.leaf(expiring)], [expiring, next], [2]],
    [[pki.leaf(intermediate)], [intermediate, old, next], [2]],
    [[pki.leaf(old)], [old], []],
    [[old], [old, next], []],
  ] as const) {
    const pemOf = (all: readonly { pem: string }[]) =>
      Buffer.from(all.map(({ pem }) => pem).join(""));
    const days = localCertificates({ cert: pemOf(chain), ca: pemOf(cas) })
      .filter(({ role }) => role === "issuing CA")
      .map(({ notAfterMs, notBeforeMs }) => Math.floor((notAfterMs - notBeforeMs) / 86_400_000));
    assert.deepEqual(days, expectedDays);
  }
});

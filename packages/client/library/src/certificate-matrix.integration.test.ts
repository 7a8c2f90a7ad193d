import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import {
  assertVerdicts,
  buildMatrix,
  defaultLocalPair,
  dialerAccepts,
  kvorumAccepts,
  Pki,
} from "@kvorum/net/testing";
import { Etcd } from "./index.ts";

test("the library matches Go's result for each case in the certificate matrix", () =>
  assertVerdicts(
    buildMatrix(),
    (one) => one.isConvertedByLibrary ?? kvorumAccepts(one, "server"),
    (one) =>
      dialerAccepts(one, async (address, signal) => {
        const { ca, local = defaultLocalPair } = one.files;
        const etcd = new Etcd({ endpoints: `https://${address}`, tls: { ca, ...local } });
        await Promise.race([etcd.get("key").catch(() => null), once(signal, "abort")]);
        await etcd.close();
      }).catch((error: unknown) => {
        assert.ok(error instanceof TypeError, String(error));
        assert.match(error.message, /tls\.(ca|cert|key)/);
        return false;
      }),
  ));

test("tls.ca accepts DER, and trusts only that CA", async () => {
  const one = buildMatrix().find(({ name }) => /\bDER$/.test(name))!;
  const accepts = (ca: Uint8Array) =>
    dialerAccepts(one, async (address, signal) => {
      using etcd = new Etcd({ endpoints: `https://${address}`, tls: { ca, ...defaultLocalPair } });
      await Promise.race([etcd.get("key").catch(() => null), once(signal, "abort")]);
    });
  const der = Buffer.from(one.files.ca);
  assert.equal(await accepts(der), true);
  // A plain view that does not start at the beginning of its buffer.
  assert.equal(await accepts(Uint8Array.of(0, ...der).subarray(1)), true);
  assert.equal(await accepts(new Pki("unrelated").root().der), false);
  assert.throws(() => new Etcd({ tls: { ca: der.subarray(0, 100) } }), {
    name: "TypeError",
    message: /malformed certificate in tls\.ca/,
  });
});

test("a file path in tls.ca throws immediately and explains what was expected", () => {
  assert.throws(() => new Etcd({ tls: { ca: "certs/ca.pem" } }), {
    name: "TypeError",
    message: /^tls\.ca must be the contents of .* readFileSync\("certs\/ca\.pem"\)$/,
  });
});

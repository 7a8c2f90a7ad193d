import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import {
  assertVerdicts,
  buildMatrix,
  defaultLocalPair,
  dialerAccepts,
  kvorumAccepts,
} from "@kvorum/net/testing";
import { Etcd } from "./index.ts";

test("the library gives each case of the certificate matrix Go's verdict", () =>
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

test("a path in tls.ca is an immediate error that says what was expected", () => {
  assert.throws(() => new Etcd({ tls: { ca: "certs/ca.pem" } }), {
    name: "TypeError",
    message: /^tls\.ca must be the contents of .* readFileSync\("certs\/ca\.pem"\)$/,
  });
});

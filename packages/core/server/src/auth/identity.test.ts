import assert from "node:assert/strict";
import { test } from "node:test";
import { gatewayCertificateUser } from "./identity.ts";

test("the gateway accepts a certificate only with its flag, and not from a browser or a proxy", () => {
  const sender = (header: string) => ({
    tlsCommonName: "ann",
    header: (name: string) => (name === header ? "" : undefined),
  });
  assert.equal(gatewayCertificateUser(sender("accept"), true), "ann");
  assert.equal(gatewayCertificateUser(sender("accept"), false), null);
  for (const name of [
    "origin",
    "sec-fetch-site",
    "sec-websocket-key",
    "forwarded",
    "x-forwarded-for",
  ])
    assert.equal(gatewayCertificateUser(sender(name), true), null, name);
});

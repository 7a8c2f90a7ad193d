import assert from "node:assert/strict";
import { test } from "node:test";
import { chooseCipherSuites, isCipherSuite } from "../config/cipher-suites.ts";
import { handshakeErrorText } from "./rejection.ts";

test("chooseCipherSuites() offers Go's defaults if no suites are configured", () => {
  const { ciphers, missing, isTls13Only } = chooseCipherSuites([]);
  const names = ciphers.split(":");
  assert.equal(names[0], "TLS_AES_128_GCM_SHA256");
  assert.ok(names.includes("ECDHE-RSA-AES256-GCM-SHA384"));
  assert.ok(names.includes("ECDHE-ECDSA-AES256-SHA"));
  // This suite lacks forward secrecy.
  assert.ok(!names.includes("AES128-SHA"));
  assert.deepEqual(missing, []);
  assert.equal(isTls13Only, false);
});

test("chooseCipherSuites() maps Go's names and keeps the TLS 1.3 suites", () => {
  const { ciphers } = chooseCipherSuites([
    "TLS_RSA_WITH_AES_128_CBC_SHA",
    "TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305",
  ]);
  assert.equal(
    ciphers,
    "TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256:" +
      "ECDHE-RSA-CHACHA20-POLY1305:AES128-SHA",
  );
});

test("chooseCipherSuites() reports suites that the build no longer supports", () => {
  const available = ["aes128-sha"];
  const both = ["TLS_RSA_WITH_RC4_128_SHA", "TLS_RSA_WITH_AES_128_CBC_SHA"];
  assert.deepEqual(chooseCipherSuites(both, available).missing, ["TLS_RSA_WITH_RC4_128_SHA"]);
  assert.equal(chooseCipherSuites(both, available).isTls13Only, false);
  assert.equal(chooseCipherSuites(["TLS_RSA_WITH_RC4_128_SHA"], available).isTls13Only, true);
});

test("isCipherSuite() accepts only Go's names", () => {
  assert.ok(isCipherSuite("TLS_AES_128_GCM_SHA256"));
  assert.ok(isCipherSuite("TLS_RSA_WITH_RC4_128_SHA"));
  assert.ok(!isCipherSuite("ECDHE-RSA-AES128-GCM-SHA256"));
  assert.ok(!isCipherSuite("toString"));
});

test("handshakeErrorText() returns Go's error messages", () => {
  const withCode = (code: string): Error => Object.assign(new Error("x"), { code });
  assert.equal(
    handshakeErrorText(withCode("ERR_SSL_HTTP_REQUEST")),
    "tls: first record does not look like a TLS handshake",
  );
  assert.equal(handshakeErrorText(withCode("ECONNRESET")), "EOF");
  const alert = new Error("0A000412:ssl3_read_bytes:bad certificate:SSL alert number 42");
  assert.equal(handshakeErrorText(alert), "remote error: tls: bad certificate");
  const unknown = Object.assign(withCode("ERR_SSL_ODD"), { reason: "odd thing" });
  assert.equal(handshakeErrorText(unknown), "tls: odd thing");
});

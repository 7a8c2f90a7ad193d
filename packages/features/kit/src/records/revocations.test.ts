import assert from "node:assert/strict";
import { test } from "node:test";
import { parseCertificate, pemCertificates } from "@kvorum/net";
import { keyIdOf } from "./revocations.ts";

const CERTIFICATE = `-----BEGIN CERTIFICATE-----
MIIBcjCCARegAwIBAgIUeVTogMldlwQILPFzhaysjRxoqEQwCgYIKoZIzj0EAwIw
DjEMMAoGA1UEAwwDYXBwMB4XDTI3MDEwODE5NDQzM1oXDTI3MDEwOTE5NDQzM1ow
DjEMMAoGA1UEAwwDYXBwMFkwEwYHKoZIzj0CAQYIKoZIzj0DAQcDQgAE/q3wiXum
i+8krsb8ySvgb0ZLEWOc0cBXufw2vuGJIAgRxyMRYQx1mDmp7OAWZ89ACqUQfdsf
7tER942IYU1il6NTMFEwHQYDVR0OBBYEFAjeyTkcpiAIsXQqCVQ60hCwtsLoMB8G
A1UdIwQYMBaAFAjeyTkcpiAIsXQqCVQ60hCwtsLoMA8GA1UdEwEB/wQFMAMBAf8w
CgYIKoZIzj0EAwIDSQAwRgIhALMg96cKnvpvAxecOv7fIoUUnwxxmTbFSETbmNGH
5dTFAiEAiLWTTyVi0w6n6DKiYKIw3qBNngHnPwL1e8nte+Cn1cQ=
-----END CERTIFICATE-----`;

// Clusters store these IDs, so another format would readmit every revoked key.
test("a key's ID is the SHA-256 that OpenSSL computes for its public key in DER", () => {
  assert.equal(
    keyIdOf(parseCertificate(pemCertificates(CERTIFICATE)[0]!)),
    "b80ca1f05bd04b68266e10e1fbc689f394dae67d693125a5a901ebe710155a3b",
  );
});

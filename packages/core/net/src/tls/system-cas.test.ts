import assert from "node:assert/strict";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { temporaryDirectory } from "@kvorum/base/testing";
import { encodePem, pemCertificates } from "./pem.ts";
import { defaultCas, systemCas } from "./system-cas.ts";

const pem = (content: string): string => encodePem("CERTIFICATE", Buffer.from(content));
const contents = (bundle: Buffer): string[] => pemCertificates(bundle).map(String);

test("SSL_CERT_FILE replaces the system bundle; SSL_CERT_DIR and NODE_EXTRA_CA_CERTS add to it", (t) => {
  const root = temporaryDirectory(t);
  const [bundle, extra, directory] = [join(root, "a"), join(root, "b"), join(root, "certs")];
  writeFileSync(bundle, `# ours\n${pem("a")}\r\n${pem("b")}`.trimEnd());
  writeFileSync(extra, pem("c"));
  mkdirSync(join(directory, "subdirectory"), { recursive: true });
  writeFileSync(join(directory, "d.pem"), pem("d"));
  const environment = { SSL_CERT_FILE: bundle, NODE_EXTRA_CA_CERTS: extra };
  assert.deepEqual(contents(systemCas(environment)), ["a", "b"]);
  assert.deepEqual(contents(defaultCas({ SSL_CERT_FILE: bundle })), ["a", "b"]);
  assert.deepEqual(contents(defaultCas(environment)), ["a", "b", "c"]);
  const withDirectory = { ...environment, SSL_CERT_DIR: `${root}/missing:${directory}` };
  assert.deepEqual(contents(systemCas(withDirectory)), ["a", "b", "d"]);
});

test("Node's CAs are used if SSL_CERT_FILE has none", () => {
  assert.ok(contents(systemCas({ SSL_CERT_FILE: "/nowhere" })).length > 50);
});

/** Certificates that have the same subject as their CA and no key identifiers. */

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { before, type TestContext, test } from "node:test";
import { until } from "@kvorum/base/testing";
import { connectTls, type TlsSettings } from "@kvorum/net";
import { Authority, type Issued, type IssueOptions } from "./testing/authority.ts";
import {
  openSite,
  type TlsSite,
  temporaryDirectory,
  testInBothModes,
  visit,
  writePair,
} from "./testing/tls-fixture.ts";

const NAME = "etcd";
const names = ["127.0.0.1"];
const HOUR_MS = 3_600_000;

let authority: Authority;
/** A CA with the same subject but a different key. */
let stranger: Authority;
let server: Issued;

const issue = (options: Partial<IssueOptions> = {}, by = authority): Promise<Issued> =>
  by.issue({ commonName: NAME, names, ...options });

before(async () => {
  authority = await Authority.create(NAME);
  stranger = await Authority.create(NAME);
  server = await issue();
});

async function site(t: TestContext, pair: Issued = server): Promise<TlsSite> {
  const directory = temporaryDirectory(t);
  const trustedCaFile = join(directory, "ca.pem");
  writeFileSync(trustedCaFile, authority.cert);
  return openSite(t, { files: { ...writePair(directory, "server", pair), trustedCaFile } });
}

const served = /\r\n\r\nsecure$/;

testInBothModes("a client is accepted and identified by its common name", async (t) => {
  const { port, served: clients } = await site(t);
  assert.match((await visit(port, await issue())).response, served);
  assert.deepEqual(clients, [NAME]);
});

testInBothModes(
  "a client is rejected if its certificate is invalid or signed by another CA with the same subject",
  async (t) => {
    const { port, served: clients, lines } = await site(t);
    const past = {
      notBefore: new Date(Date.now() - 2 * HOUR_MS),
      notAfter: new Date(Date.now() - HOUR_MS),
    };
    const wrong: readonly Issued[] = [
      await issue({}, stranger),
      await issue(past),
      await issue({ usages: ["serverAuth"] }),
    ];
    for (const [index, { cert, key }] of wrong.entries()) {
      assert.doesNotMatch((await visit(port, { cert, key })).response, served, `client ${index}`);
      await until(() => lines.length > index);
    }
    assert.doesNotMatch((await visit(port)).response, served, "a client without a certificate");
    assert.deepEqual(clients, []);
    assert.match(
      lines[0]!.error!,
      /^tls: failed to verify certificate: x509: certificate signed by unknown authority/,
    );
  },
);

testInBothModes(
  "the first connection succeeds even if the member has an ordinary certificate",
  async (t) => {
    const { port } = await site(t, await issue({ commonName: "m1" }));
    const client = await issue();
    assert.match((await visit(port, client)).response, served);
  },
);

/** Returns "ok", or the error code if the connection fails. */
function dial(port: number, options: TlsSettings): Promise<string> {
  return new Promise((resolve) => {
    const socket = connectTls({ host: "127.0.0.1", port }, options, () => end("ok"));
    const end = (text: string): void => {
      socket.destroy();
      resolve(text);
    };
    socket.on("error", (error: Error & { code?: string }) => end(error.code ?? error.message));
  });
}

test("connectTls() verifies the signature and the host name", async (t) => {
  const { port } = await site(t);
  const client = await issue();
  assert.equal(await dial(port, { ...client, ca: authority.cert }), "ok");
  assert.equal(await dial(port, { ...client, ca: Buffer.from(authority.cert) }), "ok");
  const rejected = "UNABLE_TO_VERIFY_LEAF_SIGNATURE";
  assert.equal(await dial(port, { ...client, ca: stranger.cert }), rejected);
  const elsewhere = { ...client, ca: authority.cert, serverName: "other.example" };
  assert.equal(await dial(port, elsewhere), "ERR_TLS_CERT_ALTNAME_INVALID");
  const past = await site(t, await issue({ notAfter: new Date(Date.now() - HOUR_MS / 2) }));
  assert.equal(await dial(past.port, { ...client, ca: authority.cert }), "CERT_HAS_EXPIRED");
});

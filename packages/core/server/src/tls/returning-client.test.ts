/** A client whose signature has been verified before must still pass every other check. */

import assert from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { Authority } from "./testing/authority.ts";
import {
  openSite,
  temporaryDirectory,
  testInBothModes,
  visit,
  writePair,
} from "./testing/tls-fixture.ts";

const HOUR_MS = 3_600_000;

/** Opens a listener, which accepts the client once. */
async function setUp(t: TestContext) {
  const directory = temporaryDirectory(t);
  const ca = await Authority.create("ca");
  const client = await ca.issue({ commonName: "client", notAfter: new Date(Date.now() + HOUR_MS) });
  const files = {
    ...writePair(directory, "server", await ca.issue({ commonName: "server" })),
    trustedCaFile: join(directory, "ca.pem"),
    crlFile: join(directory, "crl.der"),
    allowedCommonNames: ["client"],
  };
  writeFileSync(files.trustedCaFile, ca.cert);
  writeFileSync(files.crlFile, await ca.revoke([], "der"));
  const { port, time, lines, served } = await openSite(t, { files });
  await visit(port, client);
  async function assertRejected(reason: RegExp, visitor = client) {
    await visit(port, visitor);
    assert.deepEqual(served, ["client"]);
    assert.match(lines.at(-1)!.error!, reason);
  }
  return { ca, client, files, time, assertRejected };
}

testInBothModes("a returning client is rejected once its certificate has expired", async (t) => {
  const { time, assertRejected } = await setUp(t);
  time.wallStartMs += 2 * HOUR_MS;
  await assertRejected(/has expired/);
});

testInBothModes("a returning client is rejected once its certificate is revoked", async (t) => {
  const { ca, client, files, assertRejected } = await setUp(t);
  writeFileSync(files.crlFile, await ca.revoke([client], "der"));
  await assertRejected(/revoked/);
});

testInBothModes(
  "a returning client is rejected once its CA is replaced by one of the same name",
  async (t) => {
    const { files, assertRejected } = await setUp(t);
    writeFileSync(files.trustedCaFile, `${(await Authority.create("ca")).cert}\n`);
    await assertRejected(/signature verification failure/);
  },
);

testInBothModes("a name that is not allowed is rejected on each connection", async (t) => {
  const { ca, assertRejected } = await setUp(t);
  const other = await ca.issue({ commonName: "other" });
  for (let i = 0; i < 2; i++) await assertRejected(/authentication failed/, other);
});

testInBothModes(
  "an accepted certificate with a changed signature is rejected on each connection",
  async (t) => {
    const { client, assertRejected } = await setUp(t);
    const der = Buffer.from(new X509Certificate(client.cert).raw);
    der[der.length - 1]! ^= 1;
    const changed = { ...client, cert: new X509Certificate(der).toString() };
    for (let i = 0; i < 2; i++) await assertRejected(/signature verification failure/, changed);
  },
);

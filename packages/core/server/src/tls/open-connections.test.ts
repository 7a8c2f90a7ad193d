/** Tests that changes of the CA file and the CRL reach the connections that are already open. */

import assert from "node:assert/strict";
import { once } from "node:events";
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { PassThrough } from "node:stream";
import { type TestContext, test } from "node:test";
import { connect, type TLSSocket } from "node:tls";
import { until } from "@kvorum/base/testing";
import { connectTls, leafCertificate } from "@kvorum/net";
import { type CertificateRule, CertificateRules } from "./certificate-rules.ts";
import { RECHECKS_PER_STEP, TRUST_POLL_MS } from "./limits.ts";
import { OpenConnections } from "./open-connections.ts";
import { peerDialing } from "./peer-dialing.ts";
import { Authority, type Issued } from "./testing/authority.ts";
import {
  anyProtocol,
  noFiles,
  openSite,
  requestFor,
  temporaryDirectory,
  testInBothModes,
  tlsTime,
  writePair,
} from "./testing/tls-fixture.ts";

const [ours, theirs] = [await Authority.create(), await Authority.create()];
const server = await ours.issue({ commonName: "server" });
const [kept, revoked] = [
  await ours.issue({ commonName: "kept" }),
  await ours.issue({ commonName: "revoked", names: ["127.0.0.1"] }),
];
const foreign = await theirs.issue({ commonName: "foreign" });

async function prepare(t: TestContext, name: "client" | "peer") {
  const directory = temporaryDirectory(t);
  const [trustedCaFile, crlFile] = [join(directory, "ca.pem"), join(directory, "crl")];
  writeFileSync(trustedCaFile, `${ours.cert}\n${theirs.cert}`);
  writeFileSync(crlFile, await ours.revoke([], "der"));
  const files = { ...noFiles, ...writePair(directory, "server", server), trustedCaFile, crlFile };
  const extensionRules = new CertificateRules();
  let rule: CertificateRule | null = null;
  extensionRules.add(() => rule);
  const reject = (name: string) => {
    rule = ({ commonName }) => (commonName === name ? "revoked by a rule" : null);
  };
  const site = await openSite(t, { name, files, extensionRules });
  const open = async ({ cert, key }: Issued): Promise<TLSSocket> => {
    const target = { host: "127.0.0.1", port: site.port };
    const { request, ...alpn } = requestFor(site.port);
    const socket = connect({ ...target, ...alpn, cert, key, rejectUnauthorized: false });
    t.after(() => socket.destroy());
    socket.on("error", () => {}).write(request);
    await once(socket, "data");
    return socket;
  };
  const pollUntil = (condition: () => boolean) =>
    until(() => {
      site.time.advance(TRUST_POLL_MS);
      return condition();
    });
  const closures = () =>
    site.lines
      .filter(({ msg }) => msg.startsWith(`closed ${name} connections`))
      .map((line) => `${line["common-name"]} ${line["connections"]}`);
  return { site, files, open, pollUntil, closures, extensionRules, reject };
}

for (const name of ["client", "peer"] as const) {
  (name === "client" ? testInBothModes : test)(
    `a revocation closes only the affected connections of the ${name} port`,
    async (t) => {
      const { site, files, open, pollUntil, closures } = await prepare(t, name);
      const sockets = await Promise.all([revoked, revoked, foreign, kept].map(open));
      // An expired certificate keeps its connection.
      site.time.wallStartMs += 100 * 365 * 86_400_000;
      writeFileSync(files.crlFile, await ours.revoke([revoked], "pem"));
      await pollUntil(() => sockets[0]!.closed && sockets[1]!.closed);
      assert.deepEqual(closures(), ["revoked 2"]);
      // The CA file applies although the CRL is unusable, which closes nothing.
      rmSync(files.crlFile);
      writeFileSync(files.trustedCaFile, ours.cert);
      await pollUntil(() => sockets[2]!.closed);
      await site.side.connections.verifyAgain();
      assert.deepEqual(closures(), ["revoked 2", "foreign 1"]);
    },
  );
}

testInBothModes(
  "an extension's rule closes connections at the next poll, and rejects new ones",
  async (t) => {
    const { site, open, pollUntil, closures, reject } = await prepare(t, "client");
    const [first, second] = await Promise.all([revoked, foreign, kept].map(open));
    for (const [name, socket] of [
      ["revoked", first],
      ["foreign", second],
    ] as const) {
      reject(name);
      await pollUntil(() => socket!.closed);
    }
    assert.deepEqual(closures(), ["revoked 1", "foreign 1"]);
    await assert.rejects(open(foreign));
    assert.equal(site.lines.at(-1)!["error"], "revoked by a rule");
  },
);

testInBothModes(
  "a recheck applies a rule immediately, together with the current CA file",
  async (t) => {
    const { files, open, closures, extensionRules, reject } = await prepare(t, "client");
    writeFileSync(files.trustedCaFile, ours.cert);
    await extensionRules.recheck();
    writeFileSync(files.trustedCaFile, `${theirs.cert}\n${ours.cert}`);
    await Promise.all([revoked, foreign].map(open));
    reject("revoked");
    await extensionRules.recheck();
    assert.deepEqual(closures(), ["revoked 1"]);
  },
);

test("an extension's rule applies to dialed peers", async (t) => {
  const { site, reject } = await prepare(t, "peer");
  const chain = [leafCertificate(Buffer.from(revoked.cert))] as const;
  const socket = new PassThrough() as unknown as TLSSocket;
  t.after(() => socket.destroy());
  site.side.admitDialed(socket, chain);
  reject("revoked");
  assert.throws(() => site.side.admitDialed(socket, chain), /revoked by a rule/);
  await site.side.connections.verifyAgain();
  assert.ok(socket.destroyed);
});

testInBothModes("the CRL applies to open connections while the CA file is unusable", async (t) => {
  const { site, files, open, pollUntil, closures } = await prepare(t, "client");
  const [socket] = await Promise.all([revoked, kept].map(open));
  writeFileSync(files.trustedCaFile, "");
  writeFileSync(files.crlFile, await ours.revoke([revoked], "der"));
  await pollUntil(() => socket!.closed);
  await site.side.connections.verifyAgain();
  assert.deepEqual(closures(), ["revoked 1"]);
});

test("a member closes its connections to a revoked peer, and opens no new ones", async (t) => {
  const { site, files, pollUntil } = await prepare(t, "peer");
  const remote = await openSite(t, { files: writePair(temporaryDirectory(t), "remote", revoked) });
  const options = { files, isSelfSigned: false, protocol: anyProtocol, domain: null };
  const settings = peerDialing({ ...options, side: site.side });
  const dial = () =>
    new Promise<TLSSocket>((resolve, reject) => {
      const target = { host: "127.0.0.1", port: remote.port };
      const socket = connectTls(target, settings(), () => resolve(socket)).on("error", reject);
    });
  const socket = await dial();
  writeFileSync(files.crlFile, await ours.revoke([revoked], "der"));
  await pollUntil(() => socket.destroyed);
  await assert.rejects(dial(), /certificate serial \w+ revoked/);
});

test("verifyAgain() checks a shared chain once, and yields while it closes 10,000 connections", async () => {
  const time = tlsTime();
  const sockets = Array.from({ length: 10_000 }, () => new PassThrough());
  let [checksCount, yieldsCount] = [0, 0];
  const connections = new OpenConnections({
    clock: time,
    timers: {
      after: (delayMs, callback) => time.after(delayMs, callback),
      soon: (callback) => {
        yieldsCount++;
        return time.soon(callback);
      },
    },
    reload: async () => false,
    rejectionOf: () => `check ${++checksCount}`,
    onClose: () => {},
  });
  const leaf = leafCertificate(revoked.cert);
  for (const socket of sockets) connections.add(socket, [leaf], "client");
  await connections.verifyAgain();
  assert.ok(sockets.every((socket) => socket.destroyed));
  assert.deepEqual([checksCount, yieldsCount], [1, Math.floor(10_001 / RECHECKS_PER_STEP)]);
});

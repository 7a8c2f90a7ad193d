/**
 * Runs the certificate matrix against the listeners and the peer dialer. They must accept and
 * reject the same cases as Go.
 */

import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import { connectTls, TlsInputError } from "@kvorum/net";
import {
  assertVerdicts,
  buildMatrix,
  dialerAccepts,
  kvorumAccepts,
  listenerAccepts,
  writeCaseFiles,
} from "@kvorum/net/testing";
import { testConfig } from "../testing/test-server.ts";
import { createTls } from "./create-tls.ts";
import { peerDialing } from "./peer-dialing.ts";
import { anyProtocol, noFiles, openSite, recordingLogger, tlsTime } from "./testing/tls-fixture.ts";

const cases = buildMatrix();

/** Treats an unusable file as a rejection, and asserts that the error names the file. */
function rejected(error: unknown): false {
  if (!(error instanceof TlsInputError)) throw error;
  assert.match(error.message, /\/(ca|cert|key)\.pem/);
  return false;
}

for (const name of ["client", "peer"] as const) {
  test(`the ${name} port agrees with Go`, (t) =>
    assertVerdicts(
      cases,
      (one) => kvorumAccepts(one, name),
      (one) => {
        const { caFile: trustedCaFile, ...paths } = writeCaseFiles(t, one.files);
        const files = { ...paths, trustedCaFile, skipClientSanVerification: name === "client" };
        return openSite(t, { name, files }).then(
          ({ port }) => listenerAccepts(port, one.files),
          rejected,
        );
      },
    ));
}

test("the peer dialer agrees with Go", (t) =>
  assertVerdicts(
    cases,
    (one) => kvorumAccepts(one, "server"),
    (one) =>
      dialerAccepts(one, async (address) => {
        const { caFile: trustedCaFile, ...paths } = writeCaseFiles(t, one.files);
        const files = { ...noFiles, ...paths, trustedCaFile };
        const settings = peerDialing({
          files,
          isSelfSigned: false,
          protocol: anyProtocol,
          domain: null,
        })();
        const [host, port] = address.split(":") as [string, string];
        const socket = connectTls({ host, port: Number(port) }, settings, () => socket.write("x"));
        await once(socket.resume(), "close").catch(() => socket.destroy());
      }).catch(rejected),
  ));

test("startup fails and names the file if only Go can build the peer certificate chain", async (t) => {
  const limited = cases.filter((one) => one.acceptedByKvorum?.length === 0);
  assert.equal(limited.length, 2);
  for (const { files } of limited) {
    const { certFile, keyFile, caFile } = writeCaseFiles(t, { ca: files.ca, local: files.remote });
    const flags = [
      `--peer-cert-file=${certFile}`,
      `--peer-key-file=${keyFile}`,
      `--peer-trusted-ca-file=${caFile}`,
    ];
    const time = tlsTime();
    const config = testConfig({ dataDir: `${certFile}.data`, flags });
    await assert.rejects(
      createTls(config, recordingLogger().logger, { clock: time, timers: time }),
      {
        message: /cert\.pem: the chain needs an intermediate CA .* add it to the trusted CA file$/,
      },
    );
  }
});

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
import { peerDialing } from "./peer-dialing.ts";
import {
  anyProtocol,
  noFiles,
  openSite,
  requestFor,
  testInBothModes,
} from "./testing/tls-fixture.ts";

const cases = buildMatrix();

/** Treats an unusable file as a rejection, and asserts that the error names the file. */
function rejected(error: unknown): false {
  if (!(error instanceof TlsInputError)) throw error;
  assert.match(error.message, /\/(ca|cert|key)\.pem/);
  return false;
}

for (const name of ["client", "peer"] as const) {
  (name === "client" ? testInBothModes : test)(`the ${name} port agrees with Go`, (t) =>
    assertVerdicts(
      cases,
      (one) => kvorumAccepts(one, name),
      (one) => {
        const { caFile: trustedCaFile, ...paths } = writeCaseFiles(t, one.files);
        const files = { ...paths, trustedCaFile };
        return openSite(t, { name, files }).then(
          ({ port }) => listenerAccepts(port, one.files, requestFor(port)),
          rejected,
        );
      },
    ),
  );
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

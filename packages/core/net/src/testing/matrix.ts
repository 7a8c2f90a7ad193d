/**
 * Runs the certificate matrix against a listener or a dialer. The remote side is plain node:tls,
 * which shares no code with the program under test.
 */

import assert from "node:assert/strict";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import type { AddressInfo, Socket } from "node:net";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { connect, createServer } from "node:tls";
import { temporaryDirectory } from "@kvorum/base/testing";
import { buildCrl } from "./certificate-builder.ts";
import { chainCases } from "./chain-cases.ts";
import { layoutCases } from "./layout-cases.ts";
import {
  type CaseFiles,
  defaultLocalPair,
  type MatrixCase,
  Pki,
  probeCa,
  type RemoteRole,
} from "./matrix-case.ts";

/** A case with its certificates generated. */
export interface BuiltCase extends MatrixCase {
  readonly files: CaseFiles;
  readonly isLayout: boolean;
}

/** The files of the program under test. */
export interface CasePaths {
  readonly caFile: string;
  readonly certFile: string;
  readonly keyFile: string;
  readonly crlFile: string;
}

/** Lets the probes present certificates that OpenSSL considers too weak. */
const PROBE_OPTIONS = { ciphers: "DEFAULT:@SECLEVEL=0", ca: probeCa.pem };

export function buildMatrix(): readonly BuiltCase[] {
  return [...chainCases, ...layoutCases].map((one, index) => ({
    ...one,
    files: one.build(new Pki(String(index))),
    isLayout: index >= chainCases.length,
  }));
}

/** Writes the files to a directory that is removed after the test. */
export function writeCaseFiles(
  t: Pick<TestContext, "after">,
  { ca, local = defaultLocalPair, revoked = [] }: Omit<CaseFiles, "remote">,
): CasePaths {
  const directory = temporaryDirectory(t);
  const write = (name: string, content: string | Buffer): string => {
    writeFileSync(join(directory, name), content);
    return join(directory, name);
  };
  return {
    caFile: write("ca.pem", ca),
    certFile: write("cert.pem", local.cert),
    keyFile: write("key.pem", local.key),
    crlFile: write("crl.der", buildCrl(probeCa, ["7fffffff", ...revoked])),
  };
}

/** Whether Kvorum is expected to accept the case. Matches Go unless a difference is documented. */
export function kvorumAccepts(one: MatrixCase, role: RemoteRole): boolean {
  return (one.acceptedByKvorum ?? one.accepted).includes(role);
}

/**
 * Asserts that each case is accepted or rejected as expected, and lists all mismatches on failure.
 */
export async function assertVerdicts(
  cases: readonly BuiltCase[],
  expected: (one: BuiltCase) => boolean,
  actual: (one: BuiltCase) => Promise<boolean>,
): Promise<void> {
  const wrong: string[] = [];
  for (const one of cases) {
    const isAccepted = await actual(one);
    if (isAccepted !== expected(one)) {
      wrong.push(`wrongly ${isAccepted ? "accepted" : "rejected"}: ${one.name}`);
    }
  }
  assert.deepEqual(wrong, []);
}

/** Whether the listener responds to an HTTP request from the case's remote side. */
export function listenerAccepts(
  port: number,
  { remote }: CaseFiles,
  probe: { readonly ALPNProtocols?: string[]; readonly request: string | Uint8Array } = {
    request: "GET /version HTTP/1.1\r\nHost: etcd\r\n\r\n",
  },
): Promise<boolean> {
  const { request, ...alpn } = probe;
  const socket = connect({ ...PROBE_OPTIONS, ...remote, ...alpn, host: "127.0.0.1", port }, () =>
    socket.write(request),
  );
  return receivesData(socket);
}

/**
 * Whether a dialer presents a valid certificate to the case's remote side and sends it data.
 * @param dial - connects to `host:port`, and settles when it fails or when `signal` is aborted
 */
export async function dialerAccepts(
  { files, host }: BuiltCase,
  dial: (address: string, signal: AbortSignal) => Promise<unknown>,
): Promise<boolean> {
  const ALPNProtocols = ["h2", "http/1.1"];
  const server = createServer({
    ...PROBE_OPTIONS,
    ...files.remote,
    ALPNProtocols,
    requestCert: true,
  });
  const verdict = new Promise<boolean>((resolve) => {
    server.on("tlsClientError", () => resolve(false));
    server.on("secureConnection", (socket) => resolve(receivesData(socket)));
  });
  const sockets: Socket[] = [];
  server.on("connection", (socket: Socket) => sockets.push(socket));
  await once(server.listen(0, "127.0.0.1"), "listening");
  const stop = new AbortController();
  const { port } = server.address() as AddressInfo;
  const dialing = dial(`${host ?? "127.0.0.1"}:${port}`, stop.signal);
  try {
    return await Promise.race([verdict, dialing.then(() => false)]);
  } finally {
    stop.abort();
    server.close();
    for (const socket of sockets) socket.destroy();
    await dialing;
  }
}

function receivesData(socket: Socket): Promise<boolean> {
  return new Promise((resolve) => {
    socket.on("data", () => {
      resolve(true);
      socket.destroy();
    });
    socket.on("error", () => resolve(false));
    socket.on("close", () => resolve(false));
  });
}

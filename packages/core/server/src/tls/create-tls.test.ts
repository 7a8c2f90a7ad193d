import assert from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import { existsSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { before, type TestContext, test } from "node:test";
import { connectTls, type TlsSettings } from "@kvorum/net";
import type { TlsFiles } from "../config/server-config.ts";
import { testConfig } from "../testing/test-server.ts";
import { createTls, type MemberTls, type TlsPorts } from "./create-tls.ts";
import { Authority, type Issued, isCa } from "./testing/authority.ts";
import {
  type LogLine,
  openSite,
  recordingLogger,
  temporaryDirectory,
  tlsTime,
  visit,
  writePair,
} from "./testing/tls-fixture.ts";

let authority: Authority;
let pairOf: Issued;

before(async () => {
  authority = await Authority.create();
  pairOf = await authority.issue({ commonName: "member", names: ["localhost", "127.0.0.1"] });
});

interface Made {
  readonly tls: MemberTls;
  readonly lines: LogLine[];
  readonly messages: string[];
}

async function make(dataDir: string, ...flags: string[]): Promise<Made> {
  const { logger, lines } = recordingLogger();
  const time = tlsTime();
  const ports = { clock: time, timers: time };
  const tls = await createTls(testConfig({ dataDir, flags }), logger, ports);
  return { tls, lines, messages: lines.map(({ msg }) => msg) };
}

const secure = ["--listen-client-urls=https://127.0.0.1:0", "--listen-peer-urls=https://[::1]:0"];
const advertised = [
  "--advertise-client-urls=https://127.0.0.1:0",
  "--initial-advertise-peer-urls=http://127.0.0.1:1",
  "--initial-cluster=default=http://127.0.0.1:1",
];

function files(t: TestContext): { directory: string; pair: string[]; ca: string; peer: string[] } {
  const directory = temporaryDirectory(t);
  const { certFile, keyFile } = writePair(directory, "member", pairOf);
  const ca = join(directory, "ca.pem");
  writeFileSync(ca, authority.cert);
  return {
    directory,
    ca,
    pair: [`--cert-file=${certFile}`, `--key-file=${keyFile}`],
    peer: [`--peer-cert-file=${certFile}`, `--peer-key-file=${keyFile}`],
  };
}

test("createTls() creates no listener TLS if no URL is secure, but can still dial", async (t) => {
  const { tls, lines } = await make(temporaryDirectory(t));
  assert.equal(tls.client, null);
  assert.equal(tls.peer, null);
  assert.deepEqual(lines, []);
  assert.equal(tls.dialPeer().isServerVerified, undefined);
});

test("createTls() also looks up client names in the hosts file", async (t) => {
  const entry = /^(\d+\.\d+\.\d+\.\d+)[ \t]+([^\s#]+)/m.exec(readFileSync("/etc/hosts", "utf8"));
  if (entry === null) return t.skip("the hosts file is empty");
  const [, address, name] = entry;
  const { tls } = await make(temporaryDirectory(t), secure[0]!, ...advertised, "--auto-tls");
  const { resolver } = tls.client!;
  assert.ok(resolver.listed(address!).includes(name!));
});

test("createTls() ignores TLS files if all URLs are plaintext", async (t) => {
  const { tls } = await make(temporaryDirectory(t), "--cert-file=x", "--trusted-ca-file=y");
  assert.equal(tls.client, null);
});

test("createTls() logs the TLS files in etcd's format", async (t) => {
  const { directory, pair, peer, ca } = files(t);
  const { tls, lines } = await make(
    join(directory, "data"),
    ...secure,
    ...advertised,
    ...pair,
    ...peer,
    `--trusted-ca-file=${ca}`,
  );
  assert.equal(tls.client?.requiresCertificate, true);
  assert.equal(tls.peer?.requiresCertificate, false);
  assert.equal(lines[0]!.msg, "starting with peer TLS");
  assert.equal(lines[1]!.msg, "starting with client TLS");
  assert.equal(
    lines[1]!["tls-info"],
    `cert = ${directory}/member.pem, key = ${directory}/member.key, client-cert=, client-key=, ` +
      `trusted-ca = ${ca}, client-cert-auth = false, crl-file = `,
  );
});

test("createTls() generates self-signed certificates once, as etcd does", async (t) => {
  const dataDir = join(temporaryDirectory(t), "data");
  const flags = [...secure, ...advertised, "--auto-tls", "--peer-auto-tls"];
  const first = await make(dataDir, ...flags, "--self-signed-cert-validity=2");
  assert.deepEqual(first.messages, [
    "automatically generate certificates",
    "created cert file",
    "created key file",
    "starting with peer TLS",
    "automatically generate certificates",
    "created cert file",
    "created key file",
    "starting with client TLS",
  ]);
  const fixtures = join(dataDir, "fixtures");
  assert.equal(statSync(fixtures).mode & 0o777, 0o700);
  assert.equal(statSync(join(fixtures, "peer", "cert.pem")).mode & 0o777, 0o644);
  assert.equal(statSync(join(fixtures, "peer", "key.pem")).mode & 0o777, 0o600);
  const pem = String(first.tls.peer!.context().cert);
  const peer = new X509Certificate(pem);
  assert.equal(peer.subject, "O=etcd");
  assert.equal(peer.subjectAltName, "IP Address:0:0:0:0:0:0:0:1");
  assert.equal(isCa(pem), true);
  assert.deepEqual(peer.keyUsage, ["1.3.6.1.5.5.7.3.1"]);
  assert.equal(peer.publicKey.asymmetricKeyDetails?.namedCurve, "secp521r1");
  const days = (Date.parse(peer.validTo) - Date.parse(peer.validFrom)) / 86_400_000;
  assert.equal(days, 730);
  assert.match(
    readFileSync(join(fixtures, "peer", "key.pem"), "utf8"),
    /^-----BEGIN EC PRIVATE KEY-----/,
  );
  const second = await make(dataDir, ...flags);
  assert.deepEqual(second.messages, ["starting with peer TLS", "starting with client TLS"]);
  assert.equal(String(second.tls.peer!.context().cert), pem);
  // A power failure can leave an empty file.
  writeFileSync(join(fixtures, "peer", "key.pem"), "");
  const third = await make(dataDir, ...flags);
  assert.notEqual(String(third.tls.peer!.context().cert), pem);
});

test("createTls() prefers configured certificates to auto-TLS and logs a warning", async (t) => {
  const { directory, pair } = files(t);
  const dataDir = join(directory, "data");
  const { messages } = await make(dataDir, ...secure.slice(0, 1), ...pair, "--auto-tls");
  assert.deepEqual(messages, [
    "ignoring client auto TLS since certs given",
    "starting with client TLS",
  ]);
  assert.equal(existsSync(join(dataDir, "fixtures")), false);
});

test("createTls() rejects invalid files with etcd's error messages", async (t) => {
  const { directory, pair, peer, ca } = files(t);
  const other = await authority.issue({ commonName: "other" });
  const { keyFile } = writePair(directory, "other", other);
  writeFileSync(join(directory, "empty"), "");
  writeFileSync(
    join(directory, "odd"),
    "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----",
  );
  const missing = join(directory, "missing");
  const cases: readonly (readonly [string, string, readonly string[]])[] = [
    [
      "listener failed",
      `open ${missing}: no such file or directory`,
      [`--cert-file=${missing}`, `--key-file=${missing}`],
    ],
    [
      "failed to set up TLS",
      `open ${missing}: no such file or directory`,
      [...pair, `--peer-cert-file=${missing}`, `--peer-key-file=${missing}`, secure[1]!],
    ],
    [
      "failed to set up TLS",
      `KeyFile and CertFile must both be present[key: , cert: x]`,
      ["--peer-cert-file=x", secure[1]!, ...pair],
    ],
    [
      "listener failed",
      `KeyFile and CertFile must both be present[key: , cert: x]`,
      ["--cert-file=x"],
    ],
    [
      "failed to set up TLS",
      "AllowedCNs and AllowedHostnames are mutually exclusive (cns=[a b], hostnames=[c])",
      [
        ...pair,
        ...peer,
        secure[1]!,
        "--peer-cert-allowed-cn=a,b",
        "--peer-cert-allowed-hostname=c",
      ],
    ],
    [
      "listener failed",
      `tls: private key does not match public key: ${keyFile} is not the key of the first certificate in ${directory}/member.pem`,
      [pair[0]!, `--key-file=${keyFile}`],
    ],
    [
      "listener failed",
      `tls: failed to find any PEM data in certificate input in ${directory}/empty`,
      [`--cert-file=${directory}/empty`, pair[1]!],
    ],
    [
      "listener failed",
      `x509: malformed certificate in ${directory}/odd`,
      [`--cert-file=${directory}/odd`, pair[1]!],
    ],
    [
      "listener failed",
      `no certificate in ${directory}/empty`,
      [...pair, `--trusted-ca-file=${directory}/empty`],
    ],
    [
      "listener failed",
      `x509: malformed certificate in ${directory}/odd`,
      [...pair, `--trusted-ca-file=${directory}/odd`],
    ],
    [
      "failed to set up TLS",
      "no cipher suite for TLS1.2 is available: TLS_RSA_WITH_RC4_128_SHA",
      [...pair, `--cipher-suites=TLS_RSA_WITH_RC4_128_SHA`, "--tls-max-version=TLS1.2"],
    ],
  ];
  assert.ok(existsSync(ca));
  for (const [logMessage, message, flags] of cases) {
    await assert.rejects(
      make(join(directory, "data"), secure[0]!, ...advertised, ...flags),
      { name: "TlsRejected", logMessage, message },
      flags.join(" "),
    );
  }
});

// Outgoing connections -------------------------------------------------------------------------

/** Makes one connection with the given dialer settings. Returns `ok` or the error code. */
function dial(port: number, settings: TlsSettings, serverName = ""): Promise<string> {
  return new Promise((resolve) => {
    const socket = connectTls({ host: "127.0.0.1", port }, { ...settings, serverName }, () => {
      if (socket.alpnProtocol !== false) end("ALPN was offered");
      else socket.write("GET / HTTP/1.1\r\nHost: x\r\n\r\n");
    });
    const end = (outcome: string): void => {
      socket.destroy();
      resolve(outcome);
    };
    socket.on("data", () => end("ok"));
    socket.on("error", (error: Error & { code?: string }) => end(error.code ?? error.message));
    socket.on("close", () => end("closed"));
  });
}

test("dialPeer() presents its certificate and verifies the peer's, using the current files each time", async (t) => {
  const { directory, peer, ca } = files(t);
  const site = await openSite(t, {
    files: {
      certFile: join(directory, "member.pem"),
      keyFile: join(directory, "member.key"),
      trustedCaFile: ca,
    },
  });
  const { tls } = await make(directory, ...peer, `--peer-trusted-ca-file=${ca}`);
  assert.equal(await dial(site.port, tls.dialPeer()), "ok");
  assert.equal(tls.dialPeer(), tls.dialPeer());
  assert.equal(await dial(site.port, tls.dialPeer(), "elsewhere"), "ERR_TLS_CERT_ALTNAME_INVALID");
  writePair(directory, "member", await authority.issue({ commonName: "renewed" }));
  assert.equal(await dial(site.port, tls.dialPeer(), "localhost"), "ERR_TLS_CERT_ALTNAME_INVALID");
  writePair(directory, "member", pairOf);
  assert.equal(await dial(site.port, tls.dialPeer()), "ok");
  assert.deepEqual(site.served, ["member", "member"]);
  const stranger = await make(directory);
  assert.equal(await dial(site.port, stranger.tls.dialPeer()), "UNABLE_TO_VERIFY_LEAF_SIGNATURE");
  writeFileSync(join(directory, "member.key"), "");
  assert.throws(() => tls.dialPeer(), { name: "TlsInputError" });
});

test("dialPeer() presents the separate client certificate", async (t) => {
  const { directory, peer, ca } = files(t);
  const site = await openSite(t, {
    files: {
      certFile: join(directory, "member.pem"),
      keyFile: join(directory, "member.key"),
      trustedCaFile: ca,
    },
  });
  const client = writePair(directory, "client", await authority.issue({ commonName: "outgoing" }));
  const { tls } = await make(
    directory,
    ...peer,
    `--peer-trusted-ca-file=${ca}`,
    `--peer-client-cert-file=${client.certFile}`,
    `--peer-client-key-file=${client.keyFile}`,
  );
  assert.equal(await dial(site.port, tls.dialPeer()), "ok");
  assert.deepEqual(site.served, ["outgoing"]);
});

test("dialPeer() requires the SRV domain in certificates issued by public CAs", async (t) => {
  const { directory, ca } = files(t);
  const { SSL_CERT_FILE: before } = process.env;
  t.after(() => {
    if (before === undefined) delete process.env["SSL_CERT_FILE"];
    else process.env["SSL_CERT_FILE"] = before;
  });
  process.env["SSL_CERT_FILE"] = ca;
  const site = async (commonName: string, names: readonly string[]): Promise<number> => {
    const pair = writePair(directory, commonName, await authority.issue({ commonName, names }));
    return (await openSite(t, { files: pair })).port;
  };
  const [ofDomain, ofHost] = [await site("a", ["example.com"]), await site("b", ["127.0.0.1"])];
  const outcomes = async (
    peerDomain: TlsPorts["peerDomain"],
    ...flags: string[]
  ): Promise<string[]> => {
    const time = tlsTime();
    const config = testConfig({ dataDir: directory, flags });
    const ports = { clock: time, timers: time, peerDomain: peerDomain ?? null };
    const { dialPeer } = await createTls(config, recordingLogger().logger, ports);
    return [await dial(ofDomain, dialPeer()), await dial(ofHost, dialPeer())];
  };
  const wrong = "ERR_TLS_CERT_ALTNAME_INVALID";
  const first = { name: "example.com", isHostEnough: false };
  assert.deepEqual(await outcomes(null), [wrong, "ok"]);
  assert.deepEqual(await outcomes(first), ["ok", wrong]);
  assert.deepEqual(await outcomes({ ...first, isHostEnough: true }), ["ok", "ok"]);
  assert.deepEqual(await outcomes(first, `--peer-trusted-ca-file=${ca}`), [wrong, "ok"]);
});

test("dialPeer() skips server verification with auto-TLS", async (t) => {
  const { directory } = files(t);
  const pair: Partial<TlsFiles> = {
    certFile: join(directory, "member.pem"),
    keyFile: join(directory, "member.key"),
  };
  const site = await openSite(t, { files: pair });
  const { tls } = await make(join(directory, "data"), "--peer-auto-tls");
  assert.equal(await dial(site.port, tls.dialPeer(), "elsewhere"), "ok");
  assert.match((await visit(site.port)).response, /secure$/);
});

test("the expiry times follow the files", async (t) => {
  const dataDir = temporaryDirectory(t);
  const { tls } = await make(dataDir, ...secure, ...advertised, "--auto-tls", "--peer-auto-tls");
  const path = join(dataDir, "fixtures/peer/cert.pem");
  const pem = readFileSync(path, "latin1");
  const expiryMs = Date.parse(new X509Certificate(pem).validTo);
  for (const [text, expected] of [
    [pem, [expiryMs]],
    [pem + pem, [expiryMs, expiryMs]],
    ["", [0]],
  ] as const) {
    writeFileSync(path, text);
    assert.deepEqual(new Map(tls.expiries.read()).get("peer-cert-file"), expected);
  }
});

/** Tests settings that have no effect or that other software may have set, with the real extensions. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { FakeTime } from "@kvorum/base/testing";
import { extensions } from "@kvorum/features";
import { decideStart } from "@kvorum/server";

function start(environment: Record<string, string>, ...flags: readonly string[]) {
  let log = "";
  const time = new FakeTime();
  const decision = decideStart({
    argv: ["etcd", ...flags],
    environment,
    extensions,
    platform: { operatingSystem: "linux", goArchitecture: "amd64", nodeVersion: process.version },
    clock: time,
    timers: time,
    // The path of a configuration file is its contents.
    readFile: (path) => Buffer.from(path),
    writeStdout: () => {},
    writeStderr: () => {},
    defaultHost: () => null,
    sink: { write: (text) => void (log += text), flush: () => {}, close: () => {} },
  });
  return { action: decision.action, config: "config" in decision ? decision.config : null, log };
}

test("no variable of a disabled feature prevents startup", () => {
  const flags = extensions.flatMap((extension) => Object.keys(extension.flags));
  // Any value of the first three flags enables the feature. The last feature is on by default.
  const switches = ["join", "backup-url", "listen-dns-urls", "enable-revision-times"];
  for (const flag of flags.filter((name) => !switches.includes(name))) {
    const name = `ETCD_${flag.toUpperCase().replaceAll("-", "_")}`;
    const off = flag === "enable-plain-api" ? [] : ["--enable-plain-api=false"];
    const remote = ["listen", "advertise"].map((kind) => `--${kind}-client-urls=http://0.0.0.0:1`);
    const { action, log } = start({ [name]: "5" }, ...off, ...remote);
    assert.equal(action, "start", `${name}: ${log.split("\n").at(-2)}`);
  }
  assert.match(
    start({ ETCD_BACKUP_RETENTION: "5" }).log,
    /disabled feature.*ETCD_BACKUP_RETENTION/,
  );
});

test("an invalid variable of an enabled feature, or a stray flag, prevents startup", () => {
  assert.equal(
    start({ ETCD_BACKUP_RETENTION: "5" }, "--backup-url=file:///backups").action,
    "exit",
  );
  assert.equal(start({ ETCD_BACKUP_RETENTION: "5" }, "--backup-interval=1h").action, "exit");
  assert.equal(start({ ETCD_JOIN: "5" }).action, "exit");
  assert.equal(start({ ETCD_ENABLE_REVISION_TIMES: "5" }).action, "exit");
});

const file = (...lines: readonly string[]): string => `--config-file=${lines.join("\n")}`;
const HTTPS_PEERS = "listen-peer-urls: https://127.0.0.1:2380";
const peerSection = (more: string): string =>
  `peer-transport-security: {cert-file: c, key-file: k, ${more}}`;

test("a protection or a Kvorum setting that has no effect prevents startup, and is named", () => {
  const cases: readonly (readonly [string, Record<string, string>, ...string[]])[] = [
    ["root_password_file", {}, file("root_password_file: hunter2")],
    ["rootPassword", {}, file("rootPassword: hunter2")],
    ["backpu-url", {}, file("backpu-url: file:///hunter2")],
    ["client_transport_security", {}, file("client_transport_security: {cert_file: c}")],
    ["peer-transport-security: ca-file", {}, file(HTTPS_PEERS, peerSection("ca-file: ca"))],
    ["peer-transport-security: crl-file", {}, file(HTTPS_PEERS, peerSection("crl-file: r"))],
    [
      "peer-client-cert-auth",
      {},
      file(HTTPS_PEERS, "peer-client-cert-auth: true", peerSection("client-cert-auth: false")),
    ],
    ["--client-cert-auth", {}, file("name: a"), "--client-cert-auth"],
    ["ETCD_BACKUP_URL", { ETCD_BACKUP_URL: "file:///hunter2" }, file("backup-url: file:///b")],
    ["ETCD_NICE", { ETCD_NICE: "0" }, file("nice: 5")],
    ["--fast-failover", {}, file("fast-failover: false"), "--fast-failover"],
    ["ETCD_AUTH_TOKEN_TTL", { ETCD_AUTH_TOKEN_TTL: "5" }, file("name: a")],
    ["ETCD_ROOT_PASSWORD", { ETCD_ROOT_PASSWORD: "hunter2" }, "--log-level=error"],
    ["ETCD_TRUSTED_CA_FILES", { ETCD_TRUSTED_CA_FILES: "ca" }],
    ["client-cert-auth", {}, "--client-cert-auth"],
    ["peer-cert-allowed-cn", {}, "--peer-cert-allowed-cn=a"],
  ];
  for (const [name, environment, ...flags] of cases) {
    const { action, log } = start(environment, ...flags);
    const last = log.split("\n").at(-2)!;
    assert.equal(action, "exit", name);
    assert.match(last, new RegExp(`"invalid configuration","error":"(the key )?${name} `));
    assert.doesNotMatch(last, /hunter2/);
  }
});

test("settings that change nothing, and the patterns of public configurations, still start", () => {
  const mixed = "http://127.0.0.1:1,https://127.0.0.1:2";
  const cases: readonly (readonly [Record<string, string>, ...string[]])[] = [
    [{}, file("snapshot_count: 5", "json: a", "node: 1", "managed-by: me", "cors:")],
    [{}, file("client_cert_auth: false", "root_password_file: ''", "fast_failover: true")],
    [
      {},
      file("cipher-suites: [TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256]", peerSection("ca-file: ''")),
    ],
    [
      { ETCD_PEER_CERT_FILE: "other", ETCD_PEER_TRUSTED_CA_FILE: "ca" },
      file(
        HTTPS_PEERS,
        peerSection("ca-file: ca, trusted-ca-file: ca, peer-client-cert-auth: true"),
      ),
    ],
    [{ ETCD_BACKUP_RETENTION: "48h", ETCD_NAME: "b" }, file("name: a"), "--data-dir=d"],
    [{ ETCD_PORT: "tcp://10.0.0.1:2379", ETCD_BACKUP_PORT: "1", ETCD_CLIENT_CA_FILE: "ca" }],
    [{ ETCD_ROOT_PASSWORD: "a" }, "--root-password-file=p"],
    [{ ETCD_ROOT_PASSWORD: "" }],
    [{ ETCD_PROXY: "on", ETCD_PEER_CLIENT_CERT_AUTH: "true" }],
    [
      { ETCD_LISTEN_CLIENT_URLS: mixed, ETCD_ADVERTISE_CLIENT_URLS: mixed },
      ...["--cert-file=c", "--key-file=k", "--client-cert-auth", "--trusted-ca-file=ca"],
    ],
  ];
  for (const [environment, ...flags] of cases) {
    const { action, log } = start(environment, ...flags);
    assert.equal(action, "start", log.split("\n").at(-2));
  }
});

test("Kvorum's own flags and variables apply beside a configuration file", () => {
  const { config, log } = start(
    { ETCD_NICE: "3", ETCD_BACKUP_URL: "file:///b", ETCD_AUDIT_MODE: "strict", ETCD_NAME: "b" },
    file("name: a", "audit-log-path: audit.log", "fast-failover: false"),
    ...["--audit-mode=drop", "--fast-failover=false"],
  );
  const { "backup-url": url, "audit-mode": mode } = config!.extensionFlags!;
  assert.deepEqual([config!.name, config!.niceness, url, mode], ["a", 3, "file:///b", "drop"]);
  assert.match(log, /"ignored":\["ETCD_NAME"\]/);
  assert.match(start({ ETCD_NICE: "x" }, file("name: a")).log, /invalid value .* for ETCD_NICE/);
  assert.equal(start({ ETCD_JOIN: "5" }, file("name: a")).action, "exit");
  assert.equal(start({ ETCD_BACKUP_RETENTION: "5" }, file("backup-url: file:///b")).action, "exit");
  assert.equal(start({ ETCD_BACKUP_RETENTION: "5" }, file("name: a")).action, "start");
  assert.equal(start({}, file("name: a"), "--backup-retention=1h").action, "start");
});

test("an empty configuration file prevents startup, but one with only comments does not", () => {
  for (const text of [" \r\n", "\ufeff", "---\n", "null\n"]) {
    const { action, log } = start({}, file(text));
    assert.equal(action, "exit");
    assert.match(log, /configuration file .* is empty/);
  }
  assert.equal(start({}, file("# name: a")).action, "start");
});

test("a member names the values that it does not use", () => {
  const jwt = "--auth-token=jwt,sign-method=HS256,priv-key=k";
  for (const [warning, ...flags] of [
    [/key is repeated.*"key":"name"/, file("name: a", "Name: b")],
    [/option \\"tll\\" of --auth-token has no effect/, `${jwt},tll=1m`],
    [/--auth-token-ttl has no effect/, `${jwt},ttl=1m`, "--auth-token-ttl=5"],
    [/is a duration/, "--auto-compaction-mode=revision", "--auto-compaction-retention=1h"],
    [/NonBlockingDefrag has no effect/, "--feature-gates=NonBlockingDefrag=true"],
  ] as const) {
    const { action, log } = start({}, ...flags);
    assert.equal(action, "start");
    assert.match(log, warning);
  }
  assert.doesNotMatch(start({}, jwt, "--auth-token-ttl=5").log, /no effect/);
});

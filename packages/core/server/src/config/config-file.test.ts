import assert from "node:assert/strict";
import { test } from "node:test";
import { ValueError } from "@kvorum/base";
import * as fc from "fast-check";
import { parseArguments } from "./command-line.ts";
import { parseConfigFile, readConfigFile } from "./config-file.ts";
import { ConfigFileError } from "./config-file-error.ts";
import { SettingsDraft } from "./draft.ts";
import { olderFlags } from "./older-flags.ts";
import { toServerConfig } from "./server-config.ts";

function rejection(text: string): string {
  try {
    parseConfigFile(text);
  } catch (error) {
    assert.ok(error instanceof ConfigFileError);
    return `${error.plain ? "plain: " : ""}${error.message}`;
  }
  return "accepted";
}

test("parseConfigFile() reads every kind of value using the types of etcd's configuration file", () => {
  const { settings } = parseConfigFile(`
name: infra0
Heartbeat-Interval: 50
raft-read-timeout: 7000000000
warning-apply-duration: 5000000000
pre-vote: no
quota-backend-bytes: -1
max-concurrent-streams: 7
listen-client-urls: http://127.0.0.1:1,http://127.0.0.1:2
listen-metrics-urls: http://127.0.0.1:3
cors: "*"
host-whitelist: a,b
log-outputs: [stdout, stderr]
cipher-suites: [B, A]
auto-compaction-retention: "1h"
feature-gates: LeaseCheckpoint=true
initial-cluster: infra0=http://127.0.0.1:2380
nosuchkey: 1
cert-file: ignored
client-transport-security: {cert-file: c.pem, client-cert-auth: true, allowed-hostname: [h]}
peer-transport-security:
  key-file: k.pem
  allowed-cn: [cn1]
socket-options: {reuse-port: true}
discovery-config:
  token: t
  client:
    endpoints: [e]
    request-timeout: 1000000000
    secure: {cert: x}
    auth: {username: u}
`);
  assert.equal(settings.name, "infra0");
  assert.equal(settings["heartbeat-interval"], 50);
  assert.equal(settings["raft-read-timeout"], 7000);
  assert.equal(settings["warning-apply-duration"], 5000);
  assert.equal(settings["pre-vote"], false);
  assert.equal(settings["quota-backend-bytes"], -1);
  assert.equal(settings["max-concurrent-streams"], 7);
  assert.equal(settings["listen-client-urls"].length, 2);
  assert.equal(settings["listen-metrics-urls"].length, 1);
  assert.deepEqual(settings["host-whitelist"], ["a", "b"]);
  assert.deepEqual(settings["log-outputs"], ["stderr", "stdout"]);
  assert.deepEqual(settings["cipher-suites"], ["B", "A"]);
  assert.equal(settings["auto-compaction-retention"], "1h");
  assert.deepEqual(settings["feature-gates"], { LeaseCheckpoint: true });
  assert.equal(settings["cert-file"], "c.pem");
  assert.equal(settings["client-cert-auth"], true);
  assert.deepEqual(settings["client-cert-allowed-hostname"], ["h"]);
  assert.equal(settings["peer-key-file"], "k.pem");
  assert.deepEqual(settings["peer-cert-allowed-cn"], ["cn1"]);
  assert.equal(settings["socket-reuse-port"], true);
  assert.equal(settings["discovery-token"], "t");
  assert.deepEqual(settings["discovery-endpoints"], ["e"]);
  assert.equal(settings["discovery-request-timeout"], 1000);
  assert.equal(settings["discovery-cert"], "x");
  assert.equal(settings["discovery-user"], "u");
});

test("the file supports client certificate restrictions that have no flag", () => {
  const { settings } = parseConfigFile(`
client-transport-security: {allowed-cn: [a, b], skip-client-san-verification: true}
`);
  const { clientTls, peerTls } = toServerConfig(settings);
  assert.deepEqual(clientTls.allowedCommonNames, ["a", "b"]);
  assert.equal(clientTls.skipClientSanVerification, true);
  assert.deepEqual(peerTls.allowedCommonNames, []);
  assert.equal(SettingsDraft.kindOf("client-cert-allowed-cn"), null);
});

test("parseConfigFile() accepts JSON and an empty file", () => {
  assert.equal(parseConfigFile('{"name": "j", "max-txn-ops": 9}').settings["max-txn-ops"], 9);
  assert.equal(parseConfigFile("").settings.name, "default");
  assert.equal(parseConfigFile("# nothing\n").settings.name, "default");
});

test("parseConfigFile() accepts integers in any notation, and dates and times as strings", () => {
  const { settings } = parseConfigFile(`
quota-backend-bytes: 8.589934592e+09
heartbeat-interval: 5e1
snapshot-count: 5000.0
name: 2026-11-20
initial-cluster-token: 12:30
`);
  assert.equal(settings["quota-backend-bytes"], 8_589_934_592);
  assert.equal(settings["heartbeat-interval"], 50);
  assert.equal(settings["snapshot-count"], 5000);
  assert.equal(settings.name, "2026-11-20");
  assert.equal(settings["initial-cluster-token"], "12:30");
  for (const text of ["0.5", "-1.0", "1e400", ".nan"]) {
    assert.match(rejection(`heartbeat-interval: ${text}`), /cannot unmarshal number/, text);
  }
});

test("parseConfigFile() treats an empty string as unset", () => {
  const { settings } = parseConfigFile("proxy: ''\ndiscovery-fallback: ''\nlisten-peer-urls: ''\n");
  assert.deepEqual(
    [settings.proxy, settings["discovery-fallback"], settings["listen-peer-urls"][0]!.text],
    ["off", "exit", "http://localhost:2380"],
  );
});

test("parseConfigFile() rejects wrong types with etcd's messages", () => {
  const prefix = "error unmarshaling JSON: while decoding JSON: json: cannot unmarshal ";
  const cases: readonly (readonly [string, string])[] = [
    [
      "heartbeat-interval: abc",
      `${prefix}string into Go struct field configYAML.Config.heartbeat-interval of type uint`,
    ],
    [
      "warning-apply-duration: 5 seconds",
      'invalid value "5 seconds" for warning-apply-duration: expected a duration such as "5s", or an unquoted number of nanoseconds',
    ],
    [
      "warning-apply-duration: 1.5",
      `${prefix}number 1.5 into Go struct field configYAML.Config.warning-apply-duration of type time.Duration`,
    ],
    [
      "heartbeat-interval: -1",
      `${prefix}number -1 into Go struct field configYAML.Config.heartbeat-interval of type uint`,
    ],
    ["name: [5]", `${prefix}array into Go struct field configYAML.Config.name of type string`],
    ["pre-vote: 2", `${prefix}number into Go struct field configYAML.Config.pre-vote of type bool`],
    [
      "log-outputs: {a: b}",
      `${prefix}object into Go struct field configYAML.Config.log-outputs of type []string`,
    ],
    [
      "listen-peer-urls: foo",
      "plain: unexpected error setting up listen-peer-urls: URL scheme must be http, https, unix, or unixs: foo",
    ],
    [
      "advertise-client-urls: foo",
      "plain: unexpected error setting up advertise-peer-urls: URL scheme must be http, https, unix, or unixs: foo",
    ],
    ["feature-gates: foo=true", "unrecognized feature gate: foo"],
    ["proxy: foo", "plain: unexpected error setting up proxy: invalid value"],
  ];
  for (const [text, message] of cases) assert.equal(rejection(text), message, text);
});

test("parseConfigFile() handles alias bombs, deep nesting and unusual keys", () => {
  const bomb = [
    "a: &a [x,x,x,x,x,x,x,x,x,x]",
    ...Array.from({ length: 12 }, (_unused, i) => {
      const before = String.fromCharCode(97 + i);
      const name = String.fromCharCode(98 + i);
      return `${name}: &${name} [${new Array(10).fill(`*${before}`).join(",")}]`;
    }),
  ].join("\n");
  assert.match(rejection(bomb), /^error converting YAML to JSON: yaml: /);
  assert.equal(rejection(`x: ${"[".repeat(50)}${"]".repeat(50)}`), "accepted");
  assert.match(rejection(`x: ${"[".repeat(100_000)}`), /^error converting YAML to JSON: yaml: /);
  assert.equal(rejection("__proto__: {a: 1}\nconstructor: 2\n? [1, 2]\n: 3"), "accepted");
});

test("readConfigFile() names a file that is missing and rejects one that is too large", () => {
  assert.throws(
    () =>
      readConfigFile("nosuch.yml", () => {
        throw Object.assign(new Error("x"), { errno: -2, syscall: "open", path: "nosuch.yml" });
      }),
    { message: "open nosuch.yml: no such file or directory" },
  );
  assert.throws(() => readConfigFile("big.yml", () => new Uint8Array(5 * 1024 * 1024)), {
    message: "configuration file big.yml is larger than 4194304 bytes",
  });
});

test("parseConfigFile() throws only ConfigFileError or ValueError", async () => {
  const seed = 20261120;
  const line = fc.oneof(
    fc.string({ maxLength: 40 }),
    fc
      .tuple(
        fc.constantFrom("name", "listen-client-urls", "socket-options", "cors", "log-outputs"),
        fc.string({ maxLength: 30 }),
      )
      .map(([key, value]) => `${key}: ${value}`),
  );
  await fc.assert(
    fc.property(fc.array(line, { maxLength: 6 }), (lines) => {
      try {
        parseConfigFile(lines.join("\n")).settle();
      } catch (error) {
        assert.ok(
          error instanceof ConfigFileError || error instanceof ValueError,
          `seed ${seed}: ${String(error)}`,
        );
      }
    }),
    { seed, numRuns: 400 },
  );
});

test("ignored keys are logged with the key that was probably meant", () => {
  const { notices } = parseConfigFile(
    "nmae: a\npeer-key-file: x\nversion: 3.5\nETCD_DATA_DIR: d\nconfig: {a: 1}\nx-for-others: 1\npeer-transport-security:\n  cert-fiel: a\n  key-file: k\n",
  );
  assert.deepEqual(
    notices.map(({ level, fields }) => [level, ...Object.values(fields)]),
    [
      ["warn", "peer-transport-security: cert-fiel", "cert-file"],
      ["warn", "nmae", "name"],
      ["warn", "peer-key-file", "peer-transport-security: key-file"],
      ["warn", "version"],
      ["warn", "ETCD_DATA_DIR", "data-dir"],
      ["info", "config"],
      ["info", "x-for-others"],
    ],
  );
});

test("a file is read in the encoding that it was saved in, or rejected with the line number", () => {
  const text = "# Konfiguration\nname: 'infra-é'\n";
  for (const bytes of [
    Buffer.from(`\ufeff${text}`, "utf16le"),
    Buffer.from(text.replaceAll("\n", "\r")),
  ]) {
    assert.equal(readConfigFile("c.yml", () => bytes).settings.name, "infra-é");
  }
  assert.throws(() => readConfigFile("c.yml", () => Buffer.from(text, "latin1")), {
    message: "configuration file c.yml: line 2 is not UTF-8: save the file as UTF-8",
  });
});

test("the experimental-* keys that k3s writes take effect", () => {
  const draft = parseConfigFile(`
experimental-initial-corrupt-check: true
experimental-watch-progress-notify-interval: 5000000000
experimental-snapshot-catch-up-entries: 7
v2-deprecation: not-yet
`);
  draft.settle();
  const config = toServerConfig(draft.settings);
  assert.equal(config.featureGates.InitialCorruptCheck, true);
  assert.equal(config.watchProgressNotifyIntervalMs, 5000);
  assert.equal(draft.settings["snapshot-catchup-entries"], 7);
});

test("every older flag has the same effect in a file as on the command line", () => {
  const samples: { readonly [kind: string]: string } = {
    boolean: "true",
    duration: "7s",
    text: "127.0.0.1:7",
  };
  for (const [name, { means }] of olderFlags) {
    const text = samples[SettingsDraft.kindOf(name)!] ?? "7";
    const parsed = parseArguments([`--${name}=${text}`]);
    assert.ok(parsed.outcome === "parsed", name);
    const draft = parseConfigFile(`${name}: ${text}`);
    const [fromFlag, fromFile] = [parsed.draft.settle(), draft.settle()];
    assert.deepEqual(draft.settings, parsed.draft.settings, name);
    if (means !== "nothing") assert.deepEqual(fromFile, fromFlag, name);
  }
});

test("an unquoted number or boolean keeps its spelling in a string setting", () => {
  const { settings } = parseConfigFile(`
auto-compaction-retention: 1000
name: &name 007
data-dir: *name
initial-cluster-token: 1.10
proxy: on
peer-transport-security: {allowed-cn: [010, no, "a,b"]}
`);
  assert.equal(settings["auto-compaction-retention"], "1000");
  assert.equal(settings.name, "007");
  assert.equal(settings["data-dir"], "007");
  assert.equal(settings["initial-cluster-token"], "1.10");
  assert.equal(settings.proxy, "on");
  assert.deepEqual(settings["peer-cert-allowed-cn"], ["010", "no", "a,b"]);
});

test("lists may be arrays or comma-separated, also in sections", () => {
  const { settings } = parseConfigFile(`
listen-client-urls: [http://127.0.0.1:1, http://127.0.0.1:2]
log-outputs: stdout,stderr
client-transport-security: {allowed-cn: "a,b", skip-client-san-verification: "1"}
`);
  assert.equal(settings["listen-client-urls"].length, 2);
  assert.deepEqual(settings["log-outputs"], ["stderr", "stdout"]);
  assert.deepEqual(settings["client-cert-allowed-cn"], ["a", "b"]);
  assert.equal(settings["client-skip-client-san-verification"], true);
});

test("a top-level key cannot weaken a TLS section that Go etcd would have enforced", () => {
  const draft = parseConfigFile(`
peer-client-cert-auth: false
experimental-peer-skip-client-san-verification: true
peer-crl-file: revoked.pem
peer-transport-security: {client-cert-auth: true}
`);
  assert.equal(draft.settle().length, 2);
  assert.equal(draft.settings["peer-client-cert-auth"], true);
  assert.equal(draft.settings["peer-skip-client-san-verification"], false);
  assert.equal(draft.settings["peer-crl-file"], "revoked.pem");
});

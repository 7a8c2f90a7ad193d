import assert from "node:assert/strict";
import { existsSync, writeFileSync } from "node:fs";
import { test } from "node:test";
import { buildCertificate, buildCrl, Pki, pairOf } from "@kvorum/net/testing";
import { stringify } from "yaml";
import { Workspace } from "../testing/workspace.ts";
import { DAY_MS } from "../x509/validity.ts";

test("check names each mistake in a configuration file", async () => {
  using space = new Workspace();
  await space.init("--local", "a");
  const file = space.outside("edited.yml");
  for (const [from, to, code, message] of [
    ["a/peer.key", "a/server.key", 2, /server.key is not the key of the first certificate/],
    ["a/peer-ca.crt", "a/ca.crt", 2, /A peer that trusts .* unknown authority/],
    ["a/ca.crt", "a/peer-ca.crt", 1, /A client that trusts .* unknown authority/],
    ["a/ca.crt", "a/missing.crt", 2, /--trusted-ca-file is unusable: .*no such file/],
    [/a\/server\./g, "admin/root.", 2, /root.crt is not valid for serverAuth/],
    [
      /(advertise-peer.*)127.0.0.1/,
      "$1db9",
      2,
      /name db9.*\n.*cert renew .*a\/peer.crt. --san db9/,
    ],
    [/(advertise-client.*)127.0.0.1/, "$1db9", 2, /cert renew .*a\/server.crt. --san db9/],
    ["name:", "peer-cert-allowed-cn: etcd\nname:", 1, /these allowed names reject/],
    ["name:", "client-crl-file: /missing\nname:", 2, /makes client connections fail/],
    [/ {2}(cert|key)-file.*\n/g, "", 2, /does not start: cannot listen on TLS/],
    [/https:/g, "http:", 1, /peer listener .* does not use TLS/],
  ] as const) {
    writeFileSync(file, space.read("a/etcd.conf.yml").replace(from, to));
    const { exit, stdout } = await space.run(["cert", "check", file]);
    assert.match(stdout, message);
    assert.equal(exit, code, stdout);
  }
});

test("check reports a malformed later list in a CRL file", async () => {
  using space = new Workspace();
  await space.init("--local", "a");
  const [file, crl] = [space.outside("edited.yml"), space.outside("both.crl")];
  const valid = buildCrl(buildCertificate({ commonName: "CA" }), ["01"]);
  writeFileSync(crl, Buffer.concat([valid, valid.subarray(0, 50)]));
  writeFileSync(file, `client-crl-file: ${crl}\n${space.read("a/etcd.conf.yml")}`);
  const { exit, stdout } = await space.run(["cert", "check", file]);
  assert.match(stdout, /ERROR: .*both.crl is partly ignored: the list at byte \d+: /);
  assert.equal(exit, 2);
});

test("check reports the validity period", async () => {
  using space = new Workspace();
  await space.init("a=db1");
  const issuedMs = space.nowMs;
  for (const [days, code, message] of [
    [-1, 2, /peer.crt is not valid before/],
    [300, 0, /No problems found/],
    [340, 1, /WARNING: .*server.crt expires on 2031-01-01\n.*kvorum cert renew/],
    [366, 2, /ERROR: .*server.crt expired on 2031-01-01/],
  ] as const) {
    space.nowMs = issuedMs + days * DAY_MS;
    const { exit, stdout } = await space.run(["cert", "check", space.path("a/etcd.conf.yml")]);
    assert.match(stdout, message);
    assert.equal(exit, code);
  }
});

test("check reports an expiring intermediate CA, unless one of the files has its renewal", async () => {
  using space = new Workspace();
  space.nowMs = Date.now();
  const pki = new Pki("of the check");
  const hours = [-1, 4800] as const;
  const root = pki.root({ hours });
  const old = pki.intermediate(root, { hours: [-1, 48] });
  const renewed = pki.intermediate(root, { keys: old.keys, hours });
  const leaf = pki.leaf(old, { hours });
  const url = "https://127.0.0.1:2379";
  for (const [intermediates, cas, isReported] of [
    [[old], [root], true],
    [[old, renewed], [root], false],
    [[old], [root, renewed], false],
  ] as const) {
    const { cert, key } = pairOf(leaf, ...intermediates);
    const ca = cas.map(({ pem }) => pem).join("");
    const flags = [`--listen-client-urls=${url}`, `--advertise-client-urls=${url}`];
    for (const [name, pem] of Object.entries({ cert, key, "trusted-ca": ca })) {
      writeFileSync(space.outside(name), pem);
      flags.push(`--${name}-file=${space.outside(name)}`);
    }
    const { stdout } = await space.run(["cert", "check", "--", ...flags]);
    assert.equal(/WARNING: The intermediate CA in .* expires/.test(stdout), isReported, stdout);
  }
});

test("check reads flags, variables and pod manifests alike, and writes nothing", async () => {
  using space = new Workspace();
  const [data, url] = [space.outside("data"), "https://127.0.0.1:2380"];
  const flags = [
    "--auto-defrag",
    "--peer-auto-tls",
    `--data-dir=${data}`,
    "--listen-peer-urls",
    url,
  ];
  const variables = `\ufeff# etcd\r\nETCD_PEER_AUTO_TLS=true\r\nETCD_LISTEN_PEER_URLS="${url}"\r\n`;
  writeFileSync(space.outside("env"), variables, "utf16le");
  const pod = { kind: "Pod", spec: { containers: [{ command: ["etcd", ...flags] }] } };
  writeFileSync(space.outside("pod"), stringify(pod));
  for (const args of [["--", "etcd", ...flags], [space.outside("env")], [space.outside("pod")]]) {
    const { stdout, stderr } = await space.run(["cert", "check", ...args]);
    assert.match(stdout + stderr, /--peer-auto-tls does not authenticate/);
  }
  assert.ok(!existsSync(data));
  await space.rejects(["cert", "check", data], /no such file/);
});

test("check says what it expects instead of parsing another kind of file", async () => {
  using space = new Workspace();
  await space.init("a=db1");
  const files =
    "a/server.crt a/peer.key a/etcd.service a/initial-root-password admin admin/env admin/root.p12 cluster.json";
  for (const file of files.split(" ")) {
    await space.rejects(
      ["cert", "check", space.path(file)],
      /; expected etcd's configuration file/,
    );
  }
  writeFileSync(
    space.outside("pod.yml"),
    "kind: Pod\nspec: {containers: [{command: [echo, foo]}]}",
  );
  await space.rejects(["cert", "check", space.outside("pod.yml")], /has no settings of a member/);
  writeFileSync(space.outside("env"), `ETCD_NAME=a\nOTHER="${space.read("a/ca.crt")}"\n`);
  assert.equal((await space.run(["cert", "check", space.outside("env")])).exit, 1);
  writeFileSync(space.outside("broken.yml"), "data-dir: [\n");
  await space.rejects(["cert", "check", space.outside("broken.yml")], /invalid configuration/);
});

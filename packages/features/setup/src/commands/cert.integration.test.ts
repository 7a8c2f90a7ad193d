import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import * as fs from "node:fs";
import { test } from "node:test";
import { leafCertificate } from "@kvorum/net";
import { skipWithout } from "@kvorum/testkit";
import { Workspace } from "../testing/workspace.ts";
import { DAY_MS } from "../x509/validity.ts";

test("issue stores a common name as text, or omits it", async () => {
  using space = new Workspace();
  await space.init("a=db1");
  const user = '#61"x", CN=root\\2c';
  const [named] = await space.cert("issue", "app", "--common-name", user);
  assert.equal(leafCertificate(space.read("clients/app/app.crt")).commonName, user);
  assert.equal(named!.commands[0], `etcdctl user add '${user}' --no-password`);
  await space.cert("issue", "web", "--no-common-name");
  assert.equal(leafCertificate(space.read("clients/web/web.crt")).commonName, "");
  await space.rejects(["cert", "issue", "app", "--dir", space.out], /never overwritten/);
  fs.writeFileSync(space.outside("app.csr"), "");
  await space.rejects(["cert", "issue", space.outside("app.csr")], /does not sign a CSR/);
  const wrongKey = ["--ca-cert", space.path("ca/ca.crt"), "--ca-key", space.path("ca/peer-ca.key")];
  await space.rejects(["cert", "issue", "x", ...wrongKey], /peer-ca.key is not the key of/);
});

test("renew changes only the certificate, through a link and in a combined file", async () => {
  using space = new Workspace();
  await space.init("a=db1", "--days", "1000");
  const [file, link] = [space.path("combined.pem"), space.path("link.pem")];
  const [prefix, suffix] = [space.read("a/peer.key"), space.read("a/peer-ca.crt")];
  fs.writeFileSync(file, prefix + space.read("a/peer.crt").replace(/\n(?=.)/g, "\r\n") + suffix);
  fs.chmodSync(file, 0o640);
  fs.symlinkSync(file, link);
  space.nowMs += 1001 * DAY_MS;
  await space.cert("renew", link);
  const text = space.read("combined.pem");
  assert.ok(text.startsWith(prefix) && text.endsWith(suffix));
  assert.equal(fs.statSync(file).mode & 0o777, 0o640);
  const [before, after] = [leafCertificate(space.read("a/peer.crt")), leafCertificate(text)];
  assert.equal(after.notAfterMs, space.nowMs + 1000 * DAY_MS);
  assert.notEqual(after.serialNumber, before.serialNumber);
  assert.deepEqual(
    [after.subject, after.publicKey.raw, after.extensions],
    [before.subject, before.publicKey.raw, before.extensions],
  );
});

test("renew signs nothing if one certificate comes from another CA", async () => {
  using space = new Workspace();
  await space.init("a=db1");
  await space.steps("init", "a=db1", "--out", space.outside("other"));
  fs.copyFileSync(space.outside("other/admin/root.crt"), space.path("admin/root.crt"));
  await space.rejects(["cert", "renew", "--dir", space.out], /root.crt has no valid signature/);
});

test("an expired CA is signed into a new file, which later commands use", async () => {
  using space = new Workspace();
  await space.init("a=db1");
  const before = space.snapshot();
  space.nowMs += 4000 * DAY_MS;
  await space.rejects(["cert", "issue", "app", "--dir", space.out], /the CA .* expired on 2039/);
  await space.cert("renew");
  const after = space.snapshot();
  assert.deepEqual(
    [...after.keys()]
      .filter((path) => before.get(path) !== after.get(path))
      .filter((path) => !path.startsWith(space.path("ca/issued")))
      .sort(),
    "a/install-certificates.sh a/peer.crt a/server.crt admin/root.crt admin/root.p12 ca/ca.renewed-1.crt ca/peer-ca.renewed-1.crt"
      .split(" ")
      .map((name) => space.path(name)),
  );
  const check = () => space.run(["cert", "check", space.path("a")]);
  assert.match((await check()).stdout, /ERROR: .*peer-ca.crt expired/);
  // The step is printed until it is done.
  const [copies] = await space.cert("renew");
  execFileSync("sh", ["-ec", copies!.commands.join("\n")]);
  assert.equal((await check()).exit, 0);
  await space.cert("issue", "app");
  assert.equal(space.read("clients/app/ca.crt"), space.read("ca/ca.renewed-1.crt"));
});

test("issue copies the chain of an intermediate CA, or warns that its root is missing", {
  skip: skipWithout("openssl"),
}, async () => {
  using space = new Workspace();
  const shell = (script: string) =>
    execFileSync("sh", ["-ec", script], { cwd: space.outside("."), stdio: "pipe" }).toString();
  shell(`request() { openssl req -newkey ed25519 -nodes -subj /CN=$1 -keyout $1.key $2; }
    sign() { openssl x509 -req -CA $1.pem -CAkey $1.key -set_serial 7 -extfile ext; }
    echo basicConstraints=CA:true > ext
    request root -x509 > root.pem
    request other -x509 > other.pem
    request upper | sign root > upper.pem
    request lower | sign upper > lower.pem
    cat root.pem other.pem lower.pem upper.pem > bundle.pem`);
  space.nowMs = Date.now();
  const issue = async (name: string) => {
    const [out, key] = [space.outside(name), space.outside("lower.key")];
    const flags = [`--out=${out}`, `--ca-cert=${out}.pem`, `--ca-key=${key}`];
    return (await space.run(["cert", "issue", "app", ...flags])).stderr;
  };
  assert.match(await issue("lower"), /Append its root CA/);
  assert.doesNotMatch(await issue("bundle"), /Append its root CA/);
  assert.equal(shell("cat bundle/ca.crt"), shell("cat lower.pem upper.pem root.pem"));
  const verify = "openssl verify -CAfile root.pem -untrusted bundle/app.crt bundle/app.crt";
  assert.equal(shell(verify), "bundle/app.crt: OK\n");
});

for (const [kind, createCa] of [
  ["an encrypted RSA key", "openssl req -x509 -newkey rsa:2048 -passout file:password $ca"],
  ["an Ed25519 key", "openssl req -x509 -newkey ed25519 -nodes $ca"],
  [
    "a version 1 certificate and a SEC 1 key",
    `openssl ecparam -genkey -name secp384r1 -out ca.key
     openssl req -new -key ca.key -subj /CN=old | openssl x509 -req -signkey ca.key -out ca.pem`,
  ],
] as const) {
  test(`issue and renew work with OpenSSL's CA with ${kind}`, {
    skip: skipWithout("openssl"),
  }, async () => {
    using space = new Workspace();
    const shell = (script: string) =>
      execFileSync("sh", ["-ec", script], { cwd: space.outside("."), stdio: "pipe" }).toString();
    shell(`echo secret > password
      ca="-utf8 -subj /C=DE/O=Bücher+OU=x/CN=ca -keyout ca.key -out ca.pem"
      ${createCa}
      printf 'subjectAltName=URI:spiffe://a/b\\nauthorityKeyIdentifier=issuer:always\\n' > ext
      openssl req -newkey ed25519 -nodes -subj /CN=old-app -keyout old.key |
        openssl x509 -req -CA ca.pem -CAkey ca.key -passin file:password -set_serial 7 -extfile ext -out old.pem`);
    const ca = ["cert=ca.pem", "key=ca.key", "password-file=password"].map((flag) =>
      flag.replace(/(.*)=(.*)/, (_, name, file) => `--ca-${name}=${space.outside(file)}`),
    );
    space.nowMs = Date.now();
    await space.steps("cert", "issue", "app", "--out", space.outside("app"), ...ca);
    assert.equal(shell("openssl verify -CAfile ca.pem app/app.crt"), "app/app.crt: OK\n");
    space.nowMs += 100 * DAY_MS;
    await space.steps("cert", "renew", space.outside("old.pem"), ...ca);
    const verify = `openssl verify -attime ${Math.floor(space.nowMs / 1000)} -CAfile ca.renewed-1.pem`;
    assert.equal(shell(`${verify} old.pem app/app.crt`), "old.pem: OK\napp/app.crt: OK\n");
    assert.match(shell("openssl x509 -in old.pem -noout -text"), /URI:spiffe:\/\/a\/b/);
  });
}

test("renew takes folders, and says what it expects instead of another file", async () => {
  using space = new Workspace();
  await space.init("a=db1");
  for (const [folder, count] of [
    ["a", 2],
    ["admin", 2],
    [".", 4],
  ] as const) {
    const { stdout } = await space.run(["cert", "renew", space.path(folder), "-w", "json"]);
    assert.equal(JSON.parse(stdout).renewed.length, count, folder);
  }
  for (const file of ["a/server.key", "a/etcd.conf.yml", "admin/root.p12"]) {
    await space.rejects(["cert", "renew", space.path(file)], /; expected a PEM certificate/);
  }
  fs.writeFileSync(space.path("admin/cluster.json"), "{}");
  await space.steps("cert", "renew", space.path("admin/root.crt"));
  const ca = space.path("ca/ca.crt");
  await space.rejects(
    ["cert", "issue", "x", "--ca-cert", ca, "--ca-key", ca],
    /expected the CA's private key/,
  );
});

/** Writes root.pem with these extensions, its intermediate CA in lower.pem, and both in bundle.pem. */
function intermediateCa(space: Workspace, rootExtensions: string): (file: string) => string[] {
  const script = `request() { openssl req -newkey ed25519 -nodes -subj /CN=$1 -keyout $1.key -out $1.csr; }
    printf '${rootExtensions}' > root.ext
    echo basicConstraints=CA:true > lower.ext
    request root; openssl x509 -req -in root.csr -signkey root.key -extfile root.ext > root.pem
    request lower; openssl x509 -req -in lower.csr -CA root.pem -CAkey root.key -set_serial 7 -days 500 -extfile lower.ext > lower.pem
    cat lower.pem root.pem > bundle.pem`;
  execFileSync("sh", ["-ec", script], { cwd: space.outside("."), stdio: "pipe" });
  space.nowMs = Date.now();
  return (file) => [`--ca-cert=${space.outside(file)}`, `--ca-key=${space.outside("lower.key")}`];
}

for (const [extensions, message] of [
  ["basicConstraints=CA:true,pathlen:0", /too many intermediates/],
  [
    "basicConstraints=CA:true\\nnameConstraints=permitted;DNS:example.org",
    /not authorized to sign/,
  ],
] as const) {
  test(`issue and renew write nothing that the root forbids: ${message.source}`, {
    skip: skipWithout("openssl"),
  }, async () => {
    using space = new Workspace();
    const ca = intermediateCa(space, extensions);
    const issue = ["cert", "issue", "db", "--san=db.example.com", `--out=${space.outside("db")}`];
    await space.rejects([...issue, ...ca("bundle.pem")], message);
    await space.steps(...issue, ...ca("lower.pem"));
    const renew = ["cert", "renew", space.outside("db/db.crt")];
    await space.rejects([...renew, ...ca("bundle.pem")], message);
    await space.rejects([...renew, ...ca("bundle.pem")], /set --ca-cert to a file with only/);
    await space.steps(...renew, ...ca("lower.pem"));
  });
}

test("a leaf is renewed after its root and intermediate CA have expired", {
  skip: skipWithout("openssl"),
}, async () => {
  using space = new Workspace();
  const ca = intermediateCa(space, "basicConstraints=CA:true")("bundle.pem");
  await space.steps("cert", "issue", "app", `--out=${space.outside("app")}`, ...ca);
  space.nowMs += 1000 * DAY_MS;
  const root = [`--ca-cert=${space.outside("root.pem")}`, `--ca-key=${space.outside("root.key")}`];
  await space.steps("cert", "renew", space.outside("bundle.pem"), ...root);
  await space.steps("cert", "renew", space.outside("app/app.crt"), ...ca);
  const verify = `verify -attime ${Math.floor(space.nowMs / 1000)} -CAfile root.renewed-1.pem -untrusted app/app.crt app/app.crt`;
  const output = execFileSync("openssl", verify.split(" "), { cwd: space.outside(".") });
  assert.equal(output.toString(), "app/app.crt: OK\n");
});

test("a valid intermediate CA renews with a warning if its bundled root has expired", {
  skip: skipWithout("openssl"),
}, async () => {
  using space = new Workspace();
  const ca = intermediateCa(space, "basicConstraints=CA:true")("bundle.pem");
  await space.steps("cert", "issue", "app", `--out=${space.outside("app")}`, ...ca);
  space.nowMs += 100 * DAY_MS;
  const { exit, stderr } = await space.run(["cert", "renew", space.outside("app/app.crt"), ...ca]);
  assert.equal(exit, 0, stderr);
  assert.match(stderr, /an issuer in .*bundle.pem expired/);
});

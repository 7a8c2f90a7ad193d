/** Tests how `cert issue`, `list` and `renew` treat earlier and revoked keys, without a member. */

import "reflect-metadata";
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { appendFileSync, cpSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { test } from "node:test";
import * as x509 from "@peculiar/x509";
import { readCertificates, readKey } from "../files/pem-files.ts";
import { Workspace } from "../testing/workspace.ts";
import { DAY_MS } from "../x509/validity.ts";

async function writeCrl(space: Workspace, file: string, serial: bigint): Promise<void> {
  const signingAlgorithm = { name: "ECDSA", namedCurve: "P-256", hash: "SHA-256" };
  const crl = await x509.X509CrlGenerator.create({
    issuer: "CN=CA",
    signingAlgorithm,
    signingKey: readKey(space.path("ca/ca.key")).toCryptoKey(signingAlgorithm, false, ["sign"]),
    entries: [{ serialNumber: serial.toString(16) }],
  });
  writeFileSync(space.path(file), Buffer.from(crl.rawData));
}

test("a name with a valid key needs --new-key, even after its folder was given away", async () => {
  using space = new Workspace();
  await space.init("--local", "a");
  await space.cert("issue", "app", "--common-name=shop");
  renameSync(space.path("clients/app"), space.outside("app"));
  const issue = (name: string) => ["cert", "issue", name, "--dir", space.out];
  await space.rejects(issue("app"), /kvorum cert revoke app\n.*--new-key/);
  for (const name of ["root", "a"]) await space.rejects(issue(name), /--new-key/);

  space.nowMs += 300 * DAY_MS;
  await space.cert("renew", space.outside("app/app.crt"));
  space.nowMs += 300 * DAY_MS;
  await space.rejects(issue("app"), /has a valid certificate/);
  for (const folder of ["app", "app-2"]) {
    const steps = await space.cert("issue", "app", "--new-key");
    assert.match(steps.at(-1)!.commands.at(-1)!, /^kvorum cert revoke .*issued.app\./);
    assert.equal(readCertificates(space.path(`clients/${folder}/app.crt`))[0].commonName, "shop");
  }
  const states = await space.states();
  assert.deepEqual(states.join(), "a expired,a expired,app valid,app valid,app valid,root expired");
  await space.rejects(["cert", "revoke", "app", "--dir", space.out], /several keys/);
  await space.rejects(["cert", "revoke", "ap", "--dir", space.out], /no certificate is named/);
  await space.rejects(["cert", "revoke", space.path("ca/ca.crt")], /is a CA/);
});

test("a *.crt file that is not PEM does not stop issue or init", async () => {
  using space = new Workspace();
  await space.init("a=db1");
  writeFileSync(space.path("admin/der.crt"), readCertificates(space.path("admin/root.crt"))[0].raw);
  await space.cert("issue", "app");
  await space.init("b=db2");
  assert.equal(new Set(await space.states()).size, 4);
});

test("init prints the steps for a new member even if it cannot record its keys", async () => {
  using space = new Workspace();
  await space.init("a=db1");
  rmSync(space.path("ca/issued"), { recursive: true });
  writeFileSync(space.path("ca/issued"), "");
  const { exit, stdout, stderr } = await space.run(["init", "b=db2", "--out", space.out]);
  assert.equal(exit, 0);
  assert.match(stdout, /install\.sh/);
  assert.match(stderr, /Warning: the new keys are not recorded/);
});

test("renew skips a key if a member's CRL lists any of its certificates", async () => {
  using space = new Workspace();
  await space.init("a=db1");
  await space.cert("issue", "app");
  const file = space.path("clients/app/app.crt");
  const [first] = readCertificates(file);
  await space.cert("renew");
  assert.notEqual(readCertificates(file)[0].serialNumber, first.serialNumber);
  appendFileSync(space.path("a/etcd.conf.yml"), "client-crl-file: /etc/etcd/ca.crl\n");
  await space.rejects(["cert", "renew", "--dir", space.out], /cannot read the CRL of a/);

  await writeCrl(space, "a/ca.crl", first.serialNumber);
  const before = [space.read("clients/app/app.crt"), space.read("admin/root.crt")];
  const { exit, stderr } = await space.run(["cert", "renew", "--dir", space.out]);
  assert.match(`${exit} ${stderr}`, /^0 Skipped .*app.crt, because its key is revoked by CRL/);
  assert.equal(space.read("clients/app/app.crt"), before[0]);
  assert.notEqual(space.read("admin/root.crt"), before[1]);
  await space.rejects(["cert", "renew", file], /nothing was renewed/);
  assert.ok((await space.states()).includes("app revoked by CRL"));
});

test("the script for a member's new keys installs all of them, or none", async () => {
  using space = new Workspace();
  await space.init("a=db1", "--san=lb.example.com");
  const host = space.outside("host");
  cpSync(space.path("a"), host, { recursive: true });
  await space.cert("issue", "a", "--new-key");
  const install = () =>
    execFileSync("sh", [space.path("a/install-keys.sh"), host], { stdio: "pipe" });
  const leaves = (folder: string) =>
    ["server", "peer"].map((stem) => readCertificates(`${folder}/${stem}.crt`)[0]);
  const keys = (folder: string) => leaves(folder).map(({ publicKey }) => publicKey.raw);
  const names = (folder: string) => leaves(folder).map((one) => one.extensions.alternativeNames);
  assert.deepEqual(names(space.path("a")), names(host));

  rmSync(`${host}/peer.key`);
  assert.throws(install, /has no peer.key/);
  assert.deepEqual(keys(host), keys(space.path("replaced/a-1")));
  writeFileSync(`${host}/peer.key`, "");
  install();
  assert.deepEqual(keys(host), keys(space.path("a")));
  assert.notDeepEqual(keys(host), keys(space.path("replaced/a-1")));
  assert.equal((await space.run(["cert", "check", space.path("a")])).exit, 0);
});

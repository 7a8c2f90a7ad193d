/** Follows the advice of `cert check` and the steps of `cert renew`, with a directory as the host. */

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { leafCertificate, matchesHost } from "@kvorum/net";
import { repositoryRoot, skipWithout } from "@kvorum/testkit";
import { fakeSsh } from "../testing/ssh.ts";
import { Workspace } from "../testing/workspace.ts";

const HOST = "hosts/10.0.1.10";
const skip = skipWithout("openssl");

/** Returns a shell next to a cluster whose host advertises a name that its certificate lacks. */
function hostWithNewName(space: Workspace) {
  const PATH = [
    fakeSsh(space.outside("hosts")),
    join(repositoryRoot, "bin"),
    process.env["PATH"],
  ].join(":");
  const attempt = (script: string) =>
    spawnSync("sh", ["-ec", script], { cwd: space.outside("."), env: { PATH }, encoding: "utf8" });
  const shell = (script: string) => {
    const { status, stdout, stderr } = attempt(script);
    assert.equal(status, 0, script + stdout + stderr);
    return stdout;
  };
  /** Runs a command, and returns the commands in its steps. */
  const stepsOf = (command: string) =>
    shell(command)
      .match(/^ {5}\S.*/gm)!
      .join("\n");
  shell(`kvorum init m0=10.0.1.10
    cp -r cluster/m0 ${HOST}
    sed -i 's#^advertise-client-urls:.*#advertise-client-urls: https://db.example.com:2379#' ${HOST}/etcd.conf.yml`);
  return { attempt, shell, stepsOf, installed: () => shell(`cat ${HOST}/*.crt ${HOST}/*.key`) };
}

test("a renewal keeps the key, and the name that was added as check advises", { skip }, () => {
  using space = new Workspace();
  const { attempt, shell, stepsOf, installed } = hostWithNewName(space);
  const key = shell(`cat ${HOST}/server.key`);
  const [advice] = /kvorum cert renew .*/.exec(attempt(`kvorum cert check ${HOST}`).stdout)!;
  shell(stepsOf(advice));
  const before = installed();
  const steps = stepsOf("kvorum cert renew");
  assert.doesNotMatch(steps, /\.key/);
  shell(steps);
  assert.notEqual(installed(), before);
  shell(`kvorum cert check ${HOST}`);
  assert.equal(shell(`cat ${HOST}/server.key`), key);
});

test("a host with another key installs nothing, until its certificate is adopted", { skip }, () => {
  using space = new Workspace();
  const { attempt, shell, stepsOf, installed } = hostWithNewName(space);
  shell(`kvorum cert issue m0 --new-key --san db.example.com,10.0.1.10
    for type in crt key; do cp cluster/clients/m0/m0.$type ${HOST}/server.$type; done`);
  const before = installed();
  const { status, stderr } = attempt(stepsOf("kvorum cert renew --san lb.example.com"));
  assert.equal(status, 1);
  assert.match(
    stderr,
    /server.key is not the key of the renewed server.crt.*Nothing was installed/s,
  );
  assert.equal(installed(), before);
  shell(stepsOf(stderr.match(/^ {2}\S.*/gm)!.join("\n")));
  assert.notEqual(installed(), before);
  shell(`kvorum cert check ${HOST}; kvorum cert check cluster/m0`);
  const adopted = leafCertificate(shell(`cat ${HOST}/server.crt`));
  assert.ok(matchesHost(adopted, "db.example.com") && matchesHost(adopted, "lb.example.com"));
});

test("a host keeps a server certificate from another CA, and renews the rest", {
  skip,
}, async () => {
  using space = new Workspace();
  const { attempt, shell, stepsOf, installed } = hostWithNewName(space);
  await space.init("m0=10.0.1.10");
  const replace = (...files: string[]) => {
    for (const file of files)
      writeFileSync(space.outside(`${HOST}/${file}`), space.read(`m0/${file}`));
  };
  const isSame = (file: string, original: string) => shell(`cat ${HOST}/${file}`) === original;
  replace("server.crt", "server.key", "ca.crt");
  const steps = stepsOf("kvorum cert renew");
  shell(steps);
  assert.ok(isSame("peer.crt", shell("cat cluster/m0/peer.crt")));
  for (const file of ["server.crt", "ca.crt"]) assert.ok(isSame(file, space.read(`m0/${file}`)));
  shell(`rm ${HOST}/server.*; ${steps}`);
  replace("peer.crt", "peer.key");
  const before = installed();
  assert.match(attempt(steps).stderr, /has no key of m0, so nothing was installed/);
  assert.equal(installed(), before);
});

test("a host whose keys are in another directory renews its certificates", { skip }, () => {
  using space = new Workspace();
  const { shell, stepsOf } = hostWithNewName(space);
  shell(`rm ${HOST}/*.key; cp cluster/m0/server.crt ${HOST}`);
  shell(stepsOf("kvorum cert renew"));
  assert.equal(shell(`cat ${HOST}/peer.crt`), shell("cat cluster/m0/peer.crt"));
  assert.equal(shell(`cat ${HOST}/server.crt`), shell("cat cluster/m0/server.crt"));
});

test("new names are saved in the cluster's directory", async () => {
  using space = new Workspace();
  await space.init("a=db1", "b=db2");
  const covers = (file: string, host: string) =>
    matchesHost(leafCertificate(readFileSync(space.path(file))), host);
  await space.cert("renew", "--san", "lb.example.com,10.0.0.9");
  await space.init("c=db3");
  for (const name of ["a", "b", "c"]) {
    assert.ok(
      covers(`${name}/server.crt`, "10.0.0.9") && covers(`${name}/server.crt`, "localhost"),
    );
    assert.ok(!covers(`${name}/peer.crt`, "lb.example.com"));
  }
  const copy = space.outside("copy.crt");
  spawnSync("cp", [space.path("a/peer.crt"), copy]);
  await space.cert("renew", copy, "--san", "10.0.0.1");
  assert.ok(covers("a/peer.crt", "10.0.0.1") && !covers("b/peer.crt", "10.0.0.1"));
  const renew = (...words: string[]) => ["cert", "renew", "--dir", space.out, ...words];
  await space.rejects(
    renew(space.path("admin/root.crt"), "--san", "x"),
    /not the certificate of a server/,
  );
  await space.rejects(renew(copy, "--adopt", "b"), /not valid for db2/);
});

/** Follows the steps that the commands print, with real members and third-party clients. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { ApiServer } from "@kvorum/end-to-end";
import { Etcd } from "@kvorum/library";
import { findProgram, HANG_LIMIT_MS, NamespaceNetwork, skipWithout, until } from "@kvorum/testkit";
import { sh } from "./commands/steps.ts";
import { openConsole } from "./testing/browser.ts";
import { Hosts } from "./testing/hosts.ts";
import { Workspace } from "./testing/workspace.ts";
import { DAY_MS } from "./x509/validity.ts";

const INITIAL = [0, 1, 2];
const skip = NamespaceNetwork.skip() || skipWithout("curl", "openssl");
const curl = (stem: string) => `curl -sS --cacert ca/ca.crt --cert ${stem}.crt --key ${stem}.key`;

test("a cluster from kvorum init", { skip }, async (t) => {
  using space = new Workspace(Date.now());
  await using hosts = new Hosts(space);
  for (const host of [...INITIAL, 3]) await hosts.preferAnotherAddress(host);
  const steps = await space.init(...INITIAL.map((host) => hosts.argument(host)));
  const members = await Promise.all(INITIAL.map((host) => hosts.start(host)));
  await hosts.follow(steps, /^Connect/);
  await hosts.follow(steps, /^Retire/);
  await hosts.shell("etcdctl put app/greeting hello");
  const key = `${hosts.url(0)}/api/v1/keys/app/greeting`;

  await t.test("rejects anonymous clients, and clients on the peer port", async () => {
    await assert.rejects(
      hosts.shell(`curl -sS --cacert ca/ca.crt ${key}`),
      /curl: \((16|35|55|56)\)/,
    );
    const asPeer = (stem: string) =>
      hosts.shell(
        `${hosts.network.launcher(1).join(" ")} ${curl(stem)} -k --interface ${hosts.network.address(1)} ${hosts.url(0, 2380)}/members`,
      );
    assert.match(await asPeer("m1/peer"), /"name":"m2"/);
    for (const stem of ["admin/root", "m1/server"]) await assert.rejects(asPeer(stem), /curl: /);
  });

  await t.test("grants nothing to the client credentials in a host's folder", async () => {
    const status = (options: string) =>
      hosts.shell(`${curl("m1/server")} ${options} -o /dev/null -w '%{http_code}' ${key}`);
    assert.equal(await status(""), "401");
    assert.equal(await status("-u root:$(cat m1/initial-root-password)"), "401");
    assert.equal(await status("-u root:$(cat admin/root-password)"), "200");
  });

  await t.test("forwards maintenance calls for root's certificate", async () => {
    const id = (await hosts.shell("etcdctl member list | grep m1 | cut -d, -f1")).trim();
    const call = (stem: string, method: string, body = "{}") =>
      hosts.shell(
        `${curl(stem)} -w ' %{http_code}' --json '${body}' '${hosts.url(0)}/api/v1/rpc/maintenance/${method}?member=${id}'`,
      );
    const defragmentations = () => members[1]!.output.split('"finished defragment"').length - 1;
    await hosts.follow(await space.cert("issue", "reader"), /create its user/);
    assert.match(await call("clients/reader/reader", "defragment"), / 403$/);
    assert.match(await call("m0/server", "defragment"), / 401$/);
    assert.equal(defragmentations(), 0);
    assert.match(await call("admin/root", "defragment"), / 200$/);
    await until(() => defragmentations() === 1);
    assert.match(
      await call("admin/root", "status"),
      RegExp(`"member_id":"${BigInt(`0x${id}`)}".*\\s+200$`),
    );
    await hosts.shell(`etcdctl move-leader ${id}`);
    const other = (await hosts.shell("etcdctl member list | grep m2 | cut -d, -f1")).trim();
    const transfer = `{"targetID":"${BigInt(`0x${other}`)}"}`;
    assert.match(await call("admin/root", "transfer-leadership", transfer), / 200$/);
    assert.match(await call("admin/root", "status"), RegExp(`"leader":"${BigInt(`0x${other}`)}"`));
  });

  await t.test("has no wrong setting, according to doctor", async () => {
    const report = JSON.parse(
      await hosts.shell("kvorum doctor --window=1s -w json || [ $? -lt 3 ]"),
    );
    const dependsOnLoad = ["disk", "network", "cpu"];
    assert.deepEqual(
      report.findings.filter(({ check }: { check: string }) => !dependsOnLoad.includes(check)),
      [],
    );
  });

  await t.test("has certificates that pass OpenSSL's strict checks", async () => {
    const output = await hosts.shell(`
      openssl verify -x509_strict -purpose sslserver -CAfile ca/ca.crt m0/server.crt
      openssl verify -x509_strict -purpose sslclient -CAfile ca/ca.crt admin/root.crt
      openssl verify -x509_strict -purpose sslclient -CAfile ca/peer-ca.crt m0/peer.crt`);
    assert.match(output, /^(\S+: OK\n){3}$/);
  });

  await t.test(
    "limits Go's etcdctl to an application's prefix",
    { skip: skipWithout("etcdctl") },
    async () => {
      await hosts.follow(await space.cert("issue", "app"), /create its user/);
      const get = sh`. clients/app/env; ${findProgram("etcdctl")!} get --print-value-only`;
      assert.equal(await hosts.shell(`${get} app/greeting`), "hello\n");
      await assert.rejects(hosts.shell(`${get} other`), /permission denied/);
    },
  );

  await t.test(
    "serves Python through the JSON gateway",
    { skip: skipWithout("python3") },
    async () => {
      await hosts.follow(
        await space.cert("issue", "web", "--no-common-name", "--prefix=app/"),
        /its user/,
      );
      const program = `
import base64, json, ssl, urllib.request
tls = ssl.create_default_context(cafile="ca.crt")
tls.verify_flags |= ssl.VERIFY_X509_STRICT
tls.load_cert_chain("web.crt", "web.key")
def call(path, body, headers={}):
    request = urllib.request.Request("${hosts.url(1)}/v3/" + path, json.dumps(body).encode(), headers)
    return json.load(urllib.request.urlopen(request, context=tls))
token = call("auth/authenticate", {"name": "web", "password": open("password").read().strip()})["token"]
response = call("kv/range", {"key": "${btoa("app/greeting")}"}, {"Authorization": token})
print(base64.b64decode(response["kvs"][0]["value"]).decode())`;
      assert.equal(await hosts.shell(sh`cd clients/web; python3 -c ${program}`), "hello\n");
    },
  );

  await t.test(
    "shows the console in Chromium",
    { skip: skipWithout("chromium", "certutil") },
    async () => {
      await hosts.follow(steps, /^The console/);
      assert.match(
        await openConsole(space.outside("."), hosts.url(0), "2 of 3 voters"),
        /\broot\b/,
      );
    },
  );

  await t.test("fails no call while its certificates and CAs are renewed", async () => {
    const presented = () =>
      hosts.shell(
        `openssl s_client -connect ${hosts.network.address(0)}:2379 < /dev/null | openssl x509`,
      );
    const before = await presented();
    let isRenewing = true;
    const putOnNewConnections = async (host: number) => {
      do {
        const [ca, cert, key] = ["ca.crt", "root.crt", "root.key"].map((name) =>
          space.read(`admin/${name}`),
        );
        const etcd = new Etcd({
          endpoints: [hosts.url(host)],
          tls: { ca: ca!, cert: cert!, key: key! },
          timeoutMs: HANG_LIMIT_MS,
        });
        await etcd.put("load", "x").finally(() => etcd.close());
      } while (isRenewing);
    };
    const renew = async () => {
      const leafSteps = await space.cert("renew");
      await hosts.follow(leafSteps, /^Copy/);
      await hosts.follow(leafSteps, /^Install/);
      const caSteps = await space.cert(
        "renew",
        space.path("ca/ca.crt"),
        space.path("ca/peer-ca.crt"),
      );
      await hosts.follow(caSteps, /^The CA/);
      await hosts.follow(caSteps, /^Copy/);
      await hosts.follow(caSteps, /^Install/);
    };
    const renewal = renew().finally(() => {
      isRenewing = false;
    });
    await Promise.all([renewal, ...INITIAL.map(putOnNewConnections)]);
    assert.notEqual(await presented(), before);
    assert.equal(await presented(), space.read("m0/server.crt"));
  });

  await t.test("admits a later member, which restarts without its temporary user", async () => {
    const joinSteps = await space.init(hosts.argument(3));
    await hosts.follow(joinSteps, /^Create a temporary user/);
    await hosts.start(3);
    await hosts.follow(joinSteps, /^Wait/);
    assert.doesNotMatch(await hosts.shell("etcdctl user list"), /join/);
    await hosts.start(3);
    await hosts.follow(steps, /^Connect/);
    assert.match(await hosts.shell("etcdctl member list"), /started, m3, .*, false$/m);
  });

  await t.test("removes a member", async () => {
    await hosts.follow(await space.init("--remove", "m3"), /^Remove each/);
    assert.doesNotMatch(await hosts.shell("etcdctl member list"), /m3/);
    await hosts.follow(steps, /^Connect/);
  });
});

test("members whose certificates and CAs have all expired recover without a restart", {
  skip,
}, async () => {
  using space = new Workspace(Date.now() - 4000 * DAY_MS);
  await using hosts = new Hosts(space);
  const steps = await space.init(...INITIAL.map((host) => hosts.argument(host)));
  const members = await Promise.all(INITIAL.map((host) => hosts.start(host)));
  await until(() => members.every(({ output }) => /expired|bad certificate/.test(output)));
  space.nowMs = Date.now();
  const renewal = await space.cert("renew");
  await hosts.follow(renewal, /^The CA/);
  await hosts.follow(renewal, /^Copy/);
  await hosts.follow(renewal, /^Install/);
  await hosts.follow(steps, /^Connect/);
  assert.equal(await hosts.shell("etcdctl put greeting hello"), "OK\n");
});

test("a Go member and kube-apiserver accept the certificates, and the API server compacts", {
  skip: skip || skipWithout("etcd-3.7", "kube-apiserver"),
}, async () => {
  using space = new Workspace(Date.now());
  await using hosts = new Hosts(space);
  const steps = await space.init("--kubernetes", ...INITIAL.map((host) => hosts.argument(host)));
  await Promise.all([hosts.start(0), hosts.start(1), hosts.start(2, findProgram("etcd-3.7")!)]);
  await hosts.follow(steps, /^Connect/);
  await hosts.follow(steps, /^The Kubernetes API server/);
  const folder = space.path("clients/kube-apiserver");
  await using _server = await ApiServer.start(INITIAL.map((host) => hosts.url(host)).join(), [
    `--etcd-cafile=${folder}/ca.crt`,
    `--etcd-certfile=${folder}/kube-apiserver.crt`,
    `--etcd-keyfile=${folder}/kube-apiserver.key`,
    "--etcd-compaction-interval=2s",
  ]);
  await until(async () =>
    /has been compacted/.test(await hosts.shell("etcdctl get x --rev=1 2>&1 || true")),
  );
});

/**
 * Tests the x64 release in the directory given as the argument, in a virtual machine. The
 * installation commands are taken from the manual. The tests share one guest and run in order.
 */

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { repositoryRoot, TemporaryDirectory } from "@kvorum/testkit";
import { manual } from "../manual/manual.ts";
import { followBackupExample } from "./backup-example.ts";
import { Guest } from "./guest.ts";
import { guestImage } from "./guest-image.ts";
import { ADDRESSES, prepareHosts, UserShell } from "./user-shell.ts";

const read = (path: string) => readFileSync(join(repositoryRoot, path), "utf8");
const { version } = JSON.parse(read("package.json"));
const NAME = `kvorum-v${version}-linux-amd64`;
const NODE = `${NAME}/lib/node`;
/** The number of acknowledged writes before each power cut. */
const POWER_CUTS = [300, 30, 150];

const PRELUDE = `export ETCDCTL_DIAL_TIMEOUT=10m ETCDCTL_COMMAND_TIMEOUT=10m COMPOSE_HTTP_TIMEOUT=900
healthy() { curl -fs --retry 200 --retry-delay 3 --retry-all-errors -o /dev/null 127.0.0.1:$1/health; }
metric() { curl -fsS 127.0.0.1:2379/metrics | sed -n "s/^$1 //p"; }
trap 'journalctl --no-pager -n 15 -o cat -u etcd -u docker' ERR`;

const work = TemporaryDirectory.create({ name: "virtual-machine" });
const payload = join(work.path, "payload.tar");
let guest: Guest;
const run = (script: string) => guest.run(`${PRELUDE}\n${script}`);

/** Has the effect of `systemctl edit etcd`. */
const override = (text: string) =>
  run(`install -D /dev/stdin /etc/systemd/system/etcd.service.d/override.conf -m 644 <<<'${text}'
    systemctl daemon-reload`);

before(async () => {
  const release = ["-C", process.argv[2]!, `${NAME}.tar.gz`, `${NAME}.oci.tar`, "compose.yaml"];
  const scripts = ["-C", join(repositoryRoot, "packages/testing/end-to-end/testdata"), "guest"];
  execFileSync("tar", ["-cf", payload, ...release, ...scripts]);
  guest = new Guest(guestImage(), work.path, payload, 0);
  await guest.boot();
  await run("udevadm settle --timeout=900; tar xf /dev/vda");
});

after(async () => {
  await guest?.cutPower();
  work.remove();
});

test("the archive and its unit install as the manual describes", async (t) => {
  await run(`tar xf ${NAME}.tar.gz\n${manual("/usr/local/bin/")}cd ${NAME}\n${manual("useradd")}`);
  assert.equal(await run("etcdctl put greeting hello"), "OK");
  t.diagnostic(await run("systemd-analyze security --threshold=40 etcd | grep Overall"));
});

test("the member starts after a reboot without extracting or compiling again", async (t) => {
  const listCache =
    "find /var/cache/etcd \\( -name 'etcd.*.cache' -o -name '*.node' \\) -printf '%i %p\\n'";
  const cached = await run(listCache);
  assert.match(cached, /\.cache$/m);
  await guest.reboot();
  assert.equal(await run("healthy 2379; etcdctl get greeting"), "greeting\nhello");
  assert.equal(await run(listCache), cached);
  t.diagnostic(await run("systemctl show -p MemoryCurrent etcd"));
});

test("every acknowledged write survives a power cut", async (t) => {
  const ledger: string[] = [];
  for (const [round, writes] of POWER_CUTS.entries()) {
    await guest.start(`${NODE} guest/ledger.cjs write ledger/${round}/`, writes);
    await guest.cutPower();
    // The last line may be incomplete.
    ledger.push(...guest.output.split("\n").slice(0, -1));
    await guest.boot();
    const stored = (await run(`healthy 2379; ${NODE} guest/ledger.cjs read ledger/`)).split("\n");
    assert.deepEqual(
      ledger.filter((line) => !stored.includes(line)),
      [],
    );
    // A second start fails the test, with the log lines that show its cause.
    await run(`[ "$(systemctl show -P NRestarts etcd)" = 0 ] ||
      { journalctl -b -u etcd -o short-monotonic --grep 'fatal|rror|xited|timed out|Start'; false; }`);
  }
  t.diagnostic(`${ledger.length} acknowledged writes`);
});

test("the member survives a flood of watchers in 256 MiB", async (t) => {
  await override("[Service]\nMemoryMax=256M");
  const pid = await run("systemctl restart etcd; systemctl show -P MainPID etcd");
  assert.match(await run(`cat /proc/${pid}/environ`), /--max-semi-space-size=8\b/);
  assert.equal(Number(await run("metric kvorum_heap_limit_bytes")), 160 * 2 ** 20);
  t.diagnostic(await run(`${NODE} guest/watcher-flood.cjs; grep RssAnon /proc/${pid}/status`));
  assert.equal(await run("etcdctl put after flood; systemctl show -P MainPID etcd"), `OK\n${pid}`);
});

test("the features work in the unit with the manual's overrides", async () => {
  await override(manual("ReadWritePaths="));
  await run("bash -e -o pipefail guest/features.sh");
});

test("a user with sudo runs the steps that kvorum prints unchanged, on two hosts", async (t) => {
  const second = new Guest(guestImage(), work.path, payload, 1);
  t.after(() => second.cutPower());
  await second.boot();
  await second.run(
    `udevadm settle --timeout=900; tar xf /dev/vda; tar xf ${NAME}.tar.gz\n${manual("/usr/local/bin/")}`,
  );
  await run(`systemctl disable --now etcd; systemctl revert etcd; userdel etcd
    rm -rf /etc/etcd /etc/default/etcd /var/{lib,cache,backups}/etcd /etc/systemd/system/etcd.service`);
  await prepareHosts([guest, second]);
  const user = new UserShell(guest);

  const init = await user.run(
    `kvorum init a=${ADDRESSES[0]} b=${ADDRESSES[1]} --backup-url file:///srv/backups`,
  );
  const issued = await user.follow(init);
  // The steps of kvorum cert issue follow the output of the earlier commands.
  await user.follow(issued.slice(issued.indexOf("Wrote app.crt")), ". cluster/admin/env");
  assert.equal(await user.run(". cluster/clients/app/env; etcdctl put app/a b"), "OK");
  assert.match(await user.run(". cluster/admin/env; kvorum backup now"), /Archived/);
  assert.doesNotMatch(
    await second.run("journalctl -u etcd -o cat"),
    /"ignored"|certificate is valid for/,
  );
  await assert.rejects(user.follow(init), /already has a member's data/);

  await user.follow(await user.run("kvorum cert renew --san db.example.com"));
  for (const address of ADDRESSES) {
    const curl = `curl -fsS --connect-to ::${address}: --cacert ca.crt --cert app.crt --key app.key`;
    assert.equal(
      await user.run(
        `cd cluster/clients/app; ${curl} https://db.example.com:2379/api/v1/keys/app/a`,
      ),
      "b",
    );
  }
  assert.equal(await second.run("ls /home/deploy"), "");

  await t.test("backup and restore work as the manual describes", () =>
    followBackupExample([guest, second]),
  );
});

test("the image runs in Docker as the manual describes, and uses its code cache", async (t) => {
  t.after(() => run("docker rm -f etcd"));
  const commands = manual("docker run").replace(
    "docker exec",
    "healthy 2379\n$& -e ETCDCTL_DIAL_TIMEOUT -e ETCDCTL_COMMAND_TIMEOUT",
  );
  assert.match(await run(`systemctl disable --now etcd\n${commands}`), /\nOK$/);
  await run("docker restart etcd; healthy 2379");
  assert.equal(await run("etcdctl get greeting"), "greeting\nhello");
  // A command that finds no usable cache writes one.
  assert.doesNotMatch(await run("docker diff etcd"), /\.cache/);
});

test("compose.yaml runs three members, and survives the loss of one", async () => {
  await run("docker-compose up -d; healthy 2379; healthy 22379; healthy 32379");
  assert.equal(await run("etcdctl put cluster three"), "OK");
  await run("docker-compose kill etcd0; healthy 22379; healthy 32379");
  assert.equal(await run("etcdctl --endpoints localhost:32379 get cluster"), "cluster\nthree");
});

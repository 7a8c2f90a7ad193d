/**
 * Tests the backup commands against one member, including with a corrupt archive or a failing
 * destination.
 */

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import * as fs from "node:fs";
import { type AddressInfo, createServer } from "node:net";
import { join, relative } from "node:path";
import { type TestContext, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { gunzipSync } from "node:zlib";
import { Etcd } from "@kvorum/library";
import {
  Cluster,
  kvorumServer,
  MemberProcess,
  referenceServer,
  repositoryRoot,
  skipWithout,
  TemporaryDirectory,
} from "@kvorum/testkit";
import { kv, lease as leaseCalls } from "@kvorum/transport";
import { withWrongHash } from "../testing/wrong-hash.ts";
import {
  backup,
  backupJson,
  startRestored,
  waitForRevision,
  waitForWriter,
} from "./testing/backup-commands.ts";

const FAST = "--backup-segment-interval=100ms";
const NO_VERIFY = "--backup-verify-interval=0";

function temporary(t: TestContext): string {
  const directory = TemporaryDirectory.create({ name: "backup" });
  t.after(() => directory.remove());
  return directory.path;
}

function connect(t: TestContext, { clientUrl }: { clientUrl: string }) {
  const etcd = new Etcd({ endpoints: clientUrl, timeoutMs: 60_000 });
  t.after(() => etcd.close());
  const put = async (key: string, value: string, lease = 0n) =>
    (await etcd.client.unary(kv.put, { key: Buffer.from(key), value: Buffer.from(value), lease }))
      .header!.revision;
  const contents = async (prefix = "") => {
    const { kvs } = await etcd.client.unary(kv.range, {
      key: Buffer.from([0]),
      rangeEnd: Buffer.from([0]),
    });
    return kvs
      .map(({ key, value }) => `${Buffer.from(key)}=${Buffer.from(value)}`)
      .filter((line) => line.startsWith(prefix));
  };
  return { etcd, put, contents, via: [`--endpoints=${clientUrl}`] };
}

async function startMember(t: TestContext, flags: readonly string[]) {
  const member = await MemberProcess.start({ command: kvorumServer()!, flags: [FAST, ...flags] });
  t.after(() => member.dispose());
  return { member, ...connect(t, member) };
}

test("an archive in a directory", async (t) => {
  const archive = join(temporary(t), "archive");
  const from = `--from=${archive}`;
  const { member, etcd, put, contents, via } = await startMember(t, [
    `--backup-url=file://${archive}`,
  ]);
  const { chain } = await waitForWriter(
    via,
    ({ lastVerified }) => lastVerified?.depth === "replay",
  );
  const points: { index: number; revision: number; time: string }[] = [];
  const putAndWait = async (key: string) =>
    points.push((await waitForRevision(via, await put(key, "old"))).archived!);
  await fetch(`${member.clientUrl}/v2/keys/binary?value=%ff%00`, { method: "PUT" });
  await put("app/lock", "held", (await etcd.client.unary(leaseCalls.grant, { TTL: 3600 })).ID);
  for (const key of ["app/a", "app/b", "app/c"]) await putAndWait(key);
  const full = await backupJson("now", ...via);
  await putAndWait("app/d");
  const before = points[3]!;

  await t.test("list, status and the metrics describe it", async () => {
    const [listed] = (await backupJson("list", from)).chains;
    // A heartbeat may be archived between the two listings.
    const [served] = (await backupJson("list", ...via)).chains;
    const { currentAt, sizeBytes } = listed;
    assert.deepEqual({ ...served, currentAt, sizeBytes }, listed);
    assert.deepEqual([listed.name, listed.fulls.length, listed.ranges[0].to], [chain, 2, before]);
    assert.match(
      (await backup("status", ...via)).stdout,
      /m1 .* writer +ok +0\.0s +file:.*Verified: .* by replay/s,
    );
    const metrics = await (await fetch(`${member.clientUrl}/metrics`)).text();
    assert.match(metrics, /^kvorum_backup_lag_seconds 0$/m);
    assert.match(metrics, /^kvorum_backup_last_verified_timestamp_seconds [1-9]/m);
    assert.match(metrics, /^kvorum_backup_failures_total\{operation="segment"\} 0$/m);
  });

  await t.test(
    "a missing, truncated or altered object is named with the last restorable point",
    async () => {
      const hex = (index: number) => index.toString(16).padStart(16, "0");
      const segment = `${chain}/log/${hex(before.index)}-${hex(before.index)}.seg`;
      const middle = `${chain}/log/${hex(points[1]!.index)}-${hex(points[1]!.index)}.seg`;
      const flip = (offset: number) => (path: string) => {
        const bytes = fs.readFileSync(path);
        bytes[(offset + bytes.length) % bytes.length]! ^= 1;
        fs.writeFileSync(path, bytes);
      };
      const truncate = (path: string) => fs.truncateSync(path, fs.statSync(path).size - 5);
      const snapshot = `${chain}/full/${hex(full.index)}`;
      for (const [name, corrupt, problem, last, target] of [
        [middle, fs.rmSync, "is missing", points[0]!, `--index=${points[1]!.index}`],
        [segment, truncate, "is truncated", points[2]!, null],
        [segment, flip(-3), "is corrupt", points[2]!, null],
        [segment, flip(20), "is corrupt", points[2]!, null],
        [`${snapshot}.db.gz`, flip(30), "is corrupt", points[2]!, "works"],
        [`${snapshot}.v2.gz`, fs.rmSync, "is missing", points[2]!, "works"],
        [`${snapshot}.json`, fs.rmSync, "is missing", points[2]!, "works"],
      ] as const) {
        const copy = temporary(t);
        fs.cpSync(archive, copy, { recursive: true, filter: (path) => !path.includes(".idle") });
        corrupt(join(copy, name));
        const point =
          last === points[2] && target === "works"
            ? "index \\d+"
            : `index ${last.index} \\(revision ${last.revision}\\)`;
        const expected = new RegExp(
          `${name} ${problem}.*last restorable point before it is ${point}`,
        );
        const verified = await backup("verify", `--from=${copy}`);
        assert.equal(verified.exit, 1);
        assert.match(verified.stdout, expected);
        const path = join(copy, "export.db");
        const exported = await backup(
          "export",
          path,
          `--from=${copy}`,
          ...(target?.startsWith("--") ? [target] : []),
        );
        // If a full snapshot is corrupt, the previous full snapshot and the log are used instead.
        if (target === "works")
          assert.match(exported.stdout, new RegExp(`Exported index ${before.index} `));
        else assert.match(exported.stderr, expected);
        assert.equal(fs.existsSync(path), target === "works");
      }
    },
  );

  await t.test("undelete plans, skips leases and changed keys, and can be repeated", async () => {
    await etcd.client.unary(kv.deleteRange, {
      key: Buffer.from("app/"),
      rangeEnd: Buffer.from("app/zz"),
    });
    const revision = await put("app/b", "new");
    const words = ["undelete", ...via, "--prefix=app/", `--time=${before.time}`, from];
    assert.match(
      (await backup(...words)).stdout,
      /of chain .*3 to create, 0 to revert, 2 to skip/s,
    );
    const byRevision = ["undelete", ...via, "--prefix=app/", `--revision=${before.revision}`];
    assert.match((await backup(...byRevision)).stdout, /Source: .* of the cluster's history/);
    assert.match((await backup(...byRevision, from)).stdout, /Source: .* of chain /);
    const created = async (key: string) =>
      (await backupJson("undelete", key, ...via, `--revision=${before.revision}`)).create;
    assert.deepEqual([await created("app/a"), await created("app/")], [["app/a"], []]);
    assert.deepEqual(await contents(), ["app/b=new"]);

    await etcd.client.unary(kv.compact, { revision });
    assert.match(
      (await backup("undelete", ...via, "--prefix=app/", "--revision=3")).stderr,
      /pass the archive with --from/,
    );
    const applied = await backupJson(...words, "--apply");
    assert.deepEqual(
      [applied.written, applied.changed, applied.leased],
      [3, ["app/b"], ["app/lock"]],
    );
    assert.deepEqual(await contents(), ["app/a=old", "app/b=new", "app/c=old", "app/d=old"]);
    assert.equal((await backupJson(...words, "--apply")).written, 0);
    assert.deepEqual((await backupJson(...words, "--apply", "--overwrite")).revert, ["app/b"]);
    await backupJson(...words, "--apply", "--to-prefix=copy/");
    assert.deepEqual(
      (await contents("copy/")).map((line) => line.replace("copy", "app")),
      await contents("app/"),
    );
  });

  await t.test("a restart archives the last writes and continues the chain", async () => {
    const revision = await put("last", "write");
    await member.stop();
    assert.equal((await backupJson("list", from)).chains[0].ranges[0].to.revision, revision);
    await member.start();
    assert.equal((await waitForRevision(via, await put("after", "restart"))).chain, chain);
  });

  await t.test(
    "a restore by time raises the revision and keeps binary v2 values",
    async (inner) => {
      await using restored = await startRestored([from, `--time=${points[1]!.time}`]);
      const copy = connect(inner, restored.member);
      assert.deepEqual(await copy.contents(), ["app/a=old", "app/b=old", "app/lock=held"]);
      assert.ok((await copy.put("x", "y")) > 1e9 + before.revision);
      await assert.rejects(
        copy.etcd.client.unary(kv.range, { key: Buffer.from("x"), revision: 3 }),
        { code: "Compacted" },
      );
      const compared = await fetch(`${restored.member.clientUrl}/v2/keys/binary?prevValue=%ff%00`, {
        method: "DELETE",
      });
      assert.equal(compared.status, 200);
      const again = await backup("restore", from, `--data-dir=${restored.member.dataDirectory}`);
      assert.match(again.stderr, /not empty/);
    },
  );

  await t.test("the restore of a cluster says that other hosts need this directory", async () => {
    const members = "--initial-cluster=default=http://localhost:2380,b=http://localhost:2381";
    const { stdout } = await backup("restore", from, members, `--data-dir=${temporary(t)}`);
    assert.match(stdout, /\n {2}--chain \S+ --index \d+ --bump-revision \d+\n.*Copy this archive/);
    assert.match(stdout, /A host that rejoins needs no archive/);
  });

  await t.test(
    "only restores of the same state get the same cluster ID, whatever the token",
    async () => {
      const ids: string[] = [];
      for (const { index } of [points[0]!, points[0]!, points[1]!]) {
        const flags = [
          `--index=${index}`,
          "--initial-cluster-token=fixed",
          `--data-dir=${temporary(t)}`,
        ];
        ids.push((await backupJson("restore", from, ...flags)).clusterId);
      }
      assert.deepEqual([ids[0] === ids[1], ids[0] === ids[2]], [true, false]);
      await using restored = await startRestored([from]);
      const { header } = await connect(t, restored.member).etcd.client.unary(kv.range, {
        key: Buffer.from("x"),
      });
      assert.equal(header!.clusterId.toString(16), restored.result.clusterId);
    },
  );

  await t.test(
    "an emptied member with the same IDs starts a new chain and leaves the old one",
    async () => {
      await member.stop();
      fs.rmSync(join(member.dataDirectory, "member"), { recursive: true });
      await member.start();
      assert.notEqual((await waitForWriter(via, (status) => status.chain !== null)).chain, chain);
      assert.deepEqual(
        (await backupJson("list", from)).chains.map((one: { protected: boolean }) => one.protected),
        [true, false],
      );
      assert.match(
        (await backup("restore", from, "--dry-run", `--data-dir=${archive}.etcd`)).stderr,
        /2 chains match/,
      );
    },
  );
});

test("retention removes old objects only if their replacement replays", async (t) => {
  const archive = join(temporary(t), "archive");
  const { member, put, via } = await startMember(t, [`--backup-url=${archive}`]);
  const { chain } = await waitForWriter(via, (status) => status.chain !== null);
  await put("a", "1");
  const { index } = await backupJson("now", ...via);
  await member.stop();
  const expired = fs
    .readdirSync(join(archive, `${chain}/log`))
    .find((name) => name.endsWith(".seg"));

  // The checksums stay valid, but the snapshot no longer restores the state that it should.
  const path = join(archive, `${chain}/full/${index.toString(16).padStart(16, "0")}.json`);
  // It records the new retention, because the member would otherwise take another snapshot first.
  fs.writeFileSync(
    path,
    withWrongHash(relative(archive, path), fs.readFileSync(path), { retentionMs: 1 }),
  );
  member.flags = [...member.flags, "--backup-retention=1ms"];
  await member.start();
  while (!/kept expired backups.*\.json differs from the replay/.test(member.output))
    await sleep(20);

  // The member replaces the damaged chain. Only the new chain's snapshot makes the old log obsolete.
  await waitForWriter(via, (status) => status.chain !== null && status.chain !== chain);
  while (fs.existsSync(join(archive, `${chain}/log/${expired}`))) await sleep(20);
  while (!member.output.includes("removed expired backups")) await sleep(20);
  assert.match(
    member.output,
    /archive is damaged.*archived a full snapshot.*removed expired backups/s,
  );
  assert.doesNotMatch(member.output, /removed expired backups.*kept expired backups/s);
});

test("an encrypted archive opens with the age program", {
  skip: skipWithout("age", "age-keygen"),
}, async (t) => {
  const directory = temporary(t);
  const keygen = (name: string) => {
    const path = join(directory, name);
    execFileSync("age-keygen", ["-o", path], { stdio: "pipe" });
    return {
      path,
      recipient: execFileSync("age-keygen", ["-y", path], { encoding: "utf8" }).trim(),
    };
  };
  const [one, two, stranger] = [keygen("one"), keygen("two"), keygen("stranger")];
  const archive = join(directory, "archive");
  const recipients = [one, two].map(({ recipient }) => `--backup-age-recipient=${recipient}`);
  const { put, via } = await startMember(t, [`--backup-url=${archive}`, ...recipients]);
  const { chain, lastVerified, lastFull } = await waitForWriter(
    via,
    (status) => status.lastVerified !== null,
  );
  assert.equal(lastVerified!.depth, "checksums");
  await waitForRevision(via, await put("secret-key", "secret-value"));

  const name = `${chain}/full/${lastFull!.index.toString(16).padStart(16, "0")}.db.gz.age`;
  const snapshot = join(directory, "snapshot.db");
  fs.writeFileSync(
    snapshot,
    gunzipSync(execFileSync("age", ["-d", "-i", two.path, join(archive, name)])),
  );
  execFileSync(join(repositoryRoot, "bin/etcdutl"), ["snapshot", "status", snapshot], {
    stdio: "pipe",
  });
  for (const file of fs.readdirSync(join(archive, `${chain}/log`))) {
    if (!file.endsWith(".seg")) continue;
    assert.match(
      fs.readFileSync(join(archive, `${chain}/log`, file), "latin1"),
      /^\{[^\n]*\}\nage-encryption\.org/,
    );
  }

  const words = ["export", join(directory, "export.db"), `--from=${archive}`];
  assert.match((await backup(...words)).stderr, /is encrypted; pass the private key/);
  assert.match(
    (await backup(...words, `--backup-age-identity-file=${stranger.path}`)).stderr,
    /cannot decrypt/,
  );
  assert.match(
    (await backup("verify", `--from=${archive}`)).stdout,
    /ok .*only checksums verified.*\n {2}Covers the writes up to 20\d\d-/,
  );
  assert.equal((await backupJson(...words, `--backup-age-identity-file=${one.path}`)).keys, 1);

  const dryRun = ["restore", `--from=${archive}`, "--dry-run", `--data-dir=${archive}.etcd`];
  assert.equal((await backupJson(...dryRun)).replayed, false);
  const fulls = join(archive, `${chain}/full`);
  const database = join(fulls, fs.readdirSync(fulls).find((name) => name.includes(".db."))!);
  fs.writeFileSync(database, fs.readFileSync(database).reverse());
  assert.match((await backup(...dryRun)).stderr, /corrupt.*whether this affects the restore/);
});

test("a destination that never responds delays neither clients nor shutdown", async (t) => {
  const server = createServer((socket) => socket.on("error", () => {}).resume());
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close());
  const connected = once(server, "connection");
  const { member, put, via } = await startMember(t, [
    "--backup-url=s3://bucket",
    `--backup-s3-endpoint=http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    `--backup-s3-credentials-command=echo '{"AccessKeyId":"a","SecretAccessKey":"b"}'`,
  ]);
  await connected;
  for (let i = 0; i < 100; i++) await put("key", `${i}`);
  await waitForWriter(via, ({ healthy, lagSeconds }) => !healthy && lagSeconds > 1);
  assert.equal((await backup("status", ...via)).exit, 1);
  await member.stop(120_000);
  assert.doesNotMatch(member.output, /graceful shutdown failed/);
});

test("backups resume after the destination fails and the archiver is killed", {
  skip: process.platform !== "linux",
}, async (t) => {
  const archive = join(temporary(t), "archive");
  const { member, put, via } = await startMember(t, [`--backup-url=${archive}`, NO_VERIFY]);
  const { chain } = await waitForWriter(via, (status) => status.chain !== null);
  await waitForRevision(via, await put("a", "1"));
  const log = join(archive, `${chain}/log`);
  fs.renameSync(log, `${log}.away`);
  fs.writeFileSync(log, "not a directory");
  const revision = await put("b", "2");
  await waitForWriter(via, ({ errors }) => "segment" in errors);
  fs.rmSync(log);
  // The writer may have recreated the directory already.
  fs.cpSync(`${log}.away`, log, { recursive: true });
  await waitForRevision(via, revision);

  const children = () =>
    fs.readFileSync(`/proc/${member.pid}/task/${member.pid}/children`, "utf8").trim();
  process.kill(Number(children()), "SIGKILL");
  assert.equal((await waitForRevision(via, await put("c", "3"))).chain, chain);
  assert.equal((await backupJson("verify", `--from=${archive}`)).ok, true);

  const archiver = children();
  await member.kill();
  const isRunning = (): boolean => {
    try {
      return /^State:\s+[^Z]/m.test(fs.readFileSync(`/proc/${archiver}/status`, "utf8"));
    } catch (error) {
      if (/ENOENT|ESRCH/.test(`${error}`)) return false;
      throw error;
    }
  };
  while (isRunning()) await sleep(20);
});

test("a learner backs up a Go cluster without archiving its passwords", {
  skip: referenceServer() === null && "not on PATH: etcd",
}, async (t) => {
  const archive = temporary(t);
  const cluster = await Cluster.start({ programs: [referenceServer()!] });
  t.after(() => cluster.dispose());
  const { etcd, put } = connect(t, cluster.members[0]!);
  const learner = await cluster.addMember(kvorumServer()!, {
    isLearner: true,
    flags: [FAST, NO_VERIFY, `--backup-url=${archive}`],
  });
  const via = [`--endpoints=${learner.clientUrl}`];
  const { chain } = await waitForWriter(via, (status) => status.chain !== null);
  await etcd.auth.addUser("alice", "plain-password");
  await waitForRevision(via, await put("from", "go"));
  await backupJson("now", ...via);
  assert.equal((await backupJson("verify", `--from=${archive}`)).ok, true);
  // The member is still running, so the directory may also contain a temporary file.
  const names = fs
    .readdirSync(join(archive, `${chain}/log`))
    .filter((name) => name.endsWith(".seg"));
  const log = names.map((name) => {
    const bytes = fs.readFileSync(join(archive, `${chain}/log`, name));
    return gunzipSync(bytes.subarray(bytes.indexOf("\n") + 1)).toString("latin1");
  });
  assert.match(log.join(""), /alice/);
  assert.doesNotMatch(log.join(""), /plain-password/);
});

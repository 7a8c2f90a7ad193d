/**
 * Kvorum takes over a Go member's data directory and hands it back. The tests use the built
 * binaries and the system's etcd, and are skipped if etcd is not installed.
 */

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { cpSync, renameSync, rmSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { bytesToUtf8 } from "@kvorum/base";
import type { etcdserverpb } from "@kvorum/proto";
import { BboltReader, NodeFileSystem } from "@kvorum/storage";
import { type ClusterMember, findProgram, withCluster } from "@kvorum/testkit";
import { bytes, DataOwner, go, goFlags, kvorum, skipWithoutBoth } from "./testing/data-owner.ts";

test("all of a member's data survives repeated moves from Go to Kvorum and back", {
  skip: skipWithoutBoth,
}, async () => {
  await withCluster({ programs: [go!], flags: goFlags }, async (cluster) => {
    const [member] = cluster.members as [ClusterMember];
    const owner = new DataOwner(member);
    const guest = await cluster.addMember(go!);
    await guest.serving();
    await cluster.removeMember(guest);
    await guest.exited;
    for (let round = 0; round < 2; round++) {
      await owner.fill(round);
      let expected = await owner.state();
      // No graceful shutdown: data missing from the database must be replayed from the WAL.
      await member.kill();
      await owner.restartAs(kvorum!);
      assert.deepEqual(await owner.state(), expected, `taken over, round ${round}`);
      await owner.checkAuthRevision(2 * round + 1);
      await owner.clear();
      await owner.fill(10 + round);
      expected = await owner.state();
      await member.kill();
      await owner.restartAs(kvorum!);
      assert.deepEqual(await owner.state(), expected, `restarted, round ${round}`);
      if (round === 0) await member.stop();
      else await member.kill();
      const log = owner.handBack("--target-version", "3.4");
      assert.match(log, /\thanded back the data directory\t/);
      await owner.restartAs(go!);
      assert.deepEqual(await owner.state(), expected, `handed back, round ${round}`);
      await owner.clear();
      await owner.put(`go-${round}`, "on");
    }
    // Removed members stay removed across all of the moves.
    await member.stop();
    const removed = bucketKeys(join(member.dataDirectory, "member/snap/db"), "members_removed");
    assert.ok(removed.includes(guest.id.toString(16)));
    assert.equal(removed.length, 5);
  });
});

/** Returns the keys of a bucket in a bbolt database. */
function bucketKeys(path: string, name: string): string[] {
  const keys: string[] = [];
  const file = new NodeFileSystem().open(path, "read");
  try {
    const reader = new BboltReader(file);
    for (const bucket of reader.buckets()) {
      if (bytesToUtf8(bucket.name) !== name) continue;
      reader.scan(bucket, new Uint8Array(0), (key) => {
        keys.push(bytesToUtf8(key));
        return true;
      });
    }
  } finally {
    file.close();
  }
  return keys;
}

test("authentication data and changed passwords survive take-over and hand-back", {
  skip: skipWithoutBoth,
}, async () => {
  await withCluster({ programs: [go!], flags: goFlags }, async (cluster) => {
    const [member] = cluster.members as [ClusterMember];
    const owner = new DataOwner(member);
    await owner.call("Auth/UserAdd", { name: "root", password: "first" });
    await owner.call("Auth/RoleAdd", { name: "root" });
    await owner.call("Auth/UserGrantRole", { user: "root", role: "root" });
    await owner.call("Auth/UserAdd", { name: "reader", password: "r" });
    await owner.call("Auth/RoleAdd", { name: "read" });
    await owner.call("Auth/RoleGrantPermission", {
      name: "read",
      perm: { permType: 0, key: bytes("public"), rangeEnd: bytes("") },
    });
    await owner.call("Auth/UserGrantRole", { user: "reader", role: "read" });
    await owner.put("public", "for all");
    await owner.put("private", "for root");
    await owner.call("Auth/AuthEnable");
    const checkReader = async (): Promise<void> => {
      await owner.logIn("reader", "r");
      const read = (key: string): Promise<etcdserverpb.RangeResponse> =>
        owner.call("KV/Range", { key: bytes(key) });
      assert.equal((await read("public")).kvs.length, 1);
      await assert.rejects(read("private"), /permission denied/);
      await assert.rejects(owner.put("public", "x"), /permission denied/);
    };
    await checkReader();
    await owner.logIn("root", "first");
    const before = await owner.state();
    await member.kill();
    await owner.restartGuarded(kvorum!, { name: "reader", password: "r" });
    await checkReader();
    await owner.logIn("root", "first");
    assert.deepEqual(await owner.state(), before);
    await owner.call("Auth/UserChangePassword", { name: "root", password: "second" });
    await owner.logIn("root", "second");
    await owner.call("Auth/UserAdd", { name: "late", password: "l" });
    const after = await owner.state();
    // After a kill, the entries that 3.4 cannot apply exist only in the WAL. An entry with a hashed
    // password is one example.
    await member.kill();
    owner.handBack("--target-version", "3.4");
    await owner.restartGuarded(go!, { name: "reader", password: "r" });
    await checkReader();
    await assert.rejects(owner.logIn("root", "first"), /authentication failed/);
    await owner.logIn("root", "second");
    assert.deepEqual(await owner.state(), after);
    await owner.logIn("late", "l");
  });
});

test("Kvorum does not start on the data directory of a running Go member", {
  skip: skipWithoutBoth,
}, async () => {
  await withCluster({ programs: [go!], flags: goFlags }, async (cluster) => {
    const [member] = cluster.members as [ClusterMember];
    const owner = new DataOwner(member);
    await owner.put("key", "value");
    const [program, ...args] = member.argv;
    assert.equal(program, go!.argv[0]);
    // Use the same flags, but with different ports, because the original ports are in use.
    const elsewhere = args.map((word) => word.replace(/^http:\/\/127\.0\.0\.1:\d+$/, FREE_URL));
    const result = spawnSync(kvorum!.argv[0], [...kvorum!.argv.slice(1), ...elsewhere], {
      encoding: "utf8",
      timeout: 180_000,
    });
    assert.notEqual(result.status, 0);
    assert.match(result.stdout + result.stderr, /is another member running on this directory\?/);
    await owner.put("key", "still here");
    await member.stop();
    await owner.restartAs(go!);
  });
});

const FREE_URL = "http://127.0.0.1:0";

test("a directory restored by Go's etcdctl starts with its new membership", {
  skip: skipWithoutBoth || (findProgram("etcdctl") === null ? "not on PATH: etcdctl" : false),
}, async () => {
  await withCluster({ programs: [go!], flags: goFlags }, async (cluster) => {
    const [source] = cluster.members as [ClusterMember];
    await new DataOwner(source).fill(0);
    const member = await cluster.prepareMember(kvorum!);
    const owner = new DataOwner(member);
    const saved = join(member.dataDirectory, "..", "saved.db");
    const etcdctl = (...words: readonly string[]): void => {
      const env = { ...process.env, ETCDCTL_API: "3" };
      const result = spawnSync("etcdctl", words, { encoding: "utf8", env });
      assert.equal(result.status, 0, result.stderr);
    };
    etcdctl("--endpoints", source.clientUrl, "snapshot", "save", saved);
    member.bootstrap = { initialCluster: `${member.name}=${member.peerUrl}`, state: "new" };
    const restored = `${member.dataDirectory}-restored`;
    etcdctl(
      "snapshot",
      "restore",
      saved,
      "--data-dir",
      restored,
      "--name",
      member.name,
      "--initial-cluster",
      member.bootstrap.initialCluster,
      "--initial-cluster-token",
      "kvorum-test",
      "--initial-advertise-peer-urls",
      member.peerUrl,
    );
    // The restored database still lists the members of the old cluster.
    cpSync(restored, member.dataDirectory, { recursive: true });
    await owner.restartAs(kvorum!);
    const ours = await owner.state();
    assert.deepEqual(
      ours.members.map(({ name, peerURLs }) => ({ name, peerURLs })),
      [{ name: member.name, peerURLs: [member.peerUrl] }],
    );
    await owner.disarm(source.id);
    await owner.put("after", "restore");
    await member.stop();
    renameSync(member.dataDirectory, `${member.dataDirectory}-kvorum`);
    renameSync(restored, member.dataDirectory);
    await owner.restartAs(go!);
    assert.deepEqual(await owner.state(), ours);
  });
});

test("v2 data is taken over from both the WAL and a snapshot", {
  skip: skipWithoutBoth,
}, async () => {
  const flags = [...goFlags, "--enable-v2"];
  await withCluster({ programs: [go!], flags }, async (cluster) => {
    const [member] = cluster.members as [ClusterMember];
    const owner = new DataOwner(member);
    const response = await fetch(`${member.clientUrl}/v2/keys/old`, {
      method: "PUT",
      body: new URLSearchParams({ value: "data" }),
    });
    assert.equal(response.status, 201);
    const value = async (): Promise<string> => {
      const read = await fetch(`${member.clientUrl}/v2/keys/old`);
      return ((await read.json()) as { node: { value: string } }).node.value;
    };
    // 60 puts trigger a snapshot, which then holds the data that is no longer in the log.
    for (const puts of [0, 60]) {
      for (let i = 0; i < puts; i++) await owner.put("key", `${i}`);
      const copy = `${member.dataDirectory}-go`;
      await member.stop();
      cpSync(member.dataDirectory, copy, { recursive: true });
      await owner.restartAs(kvorum!);
      assert.equal(await value(), "data");
      await member.stop();
      rmSync(member.dataDirectory, { recursive: true });
      renameSync(copy, member.dataDirectory);
      await owner.restartAs(go!);
    }
  });
});

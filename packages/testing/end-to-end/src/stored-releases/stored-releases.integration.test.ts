/** Checks that this release opens the data of every stored release without loss. */

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { gunzipSync } from "node:zlib";
import { HANG_LIMIT_MS, kvorumServer, repositoryRoot, until } from "@kvorum/testkit";
import { runKvorum } from "@kvorum/testkit/features";
import { kv } from "@kvorum/transport";
import { moveExternalNode, readExternalNode } from "./external-node.ts";
import { readFailedHost } from "./failed-host.ts";
import { restore, restoreIdOf, SCHEMA_PREFIX } from "./restored-cluster.ts";
import { ROOT } from "./sample-data.ts";
import { storedContent, v2Store } from "./stored-content.ts";
import {
  clientOf,
  prepareMember,
  RELEASES_FOLDER,
  runProgram,
  storedReleases,
  unpackData,
} from "./stored-release.ts";

const linesOf = (path: string): string[] => readFileSync(path, "utf8").trimEnd().split("\n");
const jsonOf = (path: string) => JSON.parse(readFileSync(path, "utf8"));

test("at least one release fixture exists", () => {
  assert.ok(storedReleases().length > 0, RELEASES_FOLDER);
});

test("a node with a slash that 0.11.0 registered keeps its name and its check", async () => {
  await using member = await prepareMember(kvorumServer()!);
  unpackData(join(RELEASES_FOLDER, "0.11.0/clean.tar.gz"), member);
  assert.equal(await readExternalNode(member), "rack/n1 db-1 5432 power critical");
});

for (const [release, address] of [
  ["0.11.0", "127.0.0.1"],
  ["0.12.0", "127.0.0.2"],
] as const) {
  test(`a service that ${release} registered without an address has ${address} after its node moves`, async () => {
    await using member = await prepareMember(kvorumServer()!);
    unpackData(join(RELEASES_FOLDER, `${release}/clean.tar.gz`), member);
    assert.equal(await moveExternalNode(member, "127.0.0.2"), address);
  });
}

for (const release of storedReleases()) {
  const folder = join(RELEASES_FOLDER, release);
  for (const [kind, credentials] of [
    ["clean", null],
    ["crashed", ROOT],
  ] as const) {
    test(`a ${kind} data directory of ${release} opens with all its data`, async () => {
      const v2 = join(folder, `${kind}-v2.json`);
      await using member = await prepareMember(kvorumServer()!, ["--enable-v2"]);
      unpackData(join(folder, `${kind}.tar.gz`), member);
      await member.start();
      using client = clientOf(member, credentials);
      assert.deepEqual(await storedContent(client), linesOf(join(folder, `${kind}.jsonl`)));
      assert.doesNotMatch(member.output, /failed to read the peers' releases/);
      if (existsSync(v2)) assert.deepEqual(await v2Store(member), jsonOf(v2));
    });
  }

  if (spawnSync("tar", ["tzf", join(folder, "clean.tar.gz")]).stdout.includes("kvorum.times")) {
    test(`the revision times that ${release} recorded are kept`, async () => {
      await using member = await prepareMember(kvorumServer()!);
      unpackData(join(folder, "clean.tar.gz"), member);
      await member.start();
      const response = await fetch(`${member.clientUrl}/api/v1/revisions/20`);
      const body = await response.text();
      const { earliest, latest } = JSON.parse(body).time;
      // Without the table, `earliest` is null.
      assert.ok(Date.parse(latest) - Date.parse(earliest) < 60_000, body);
    });
  }

  const snapshot = join(folder, "snapshot.db.gz");
  test(`a snapshot saved by ${release} restores with all its data`, () =>
    checkRestore(folder, (scratch) => {
      const file = join(scratch, "snapshot.db");
      writeFileSync(file, gunzipSync(readFileSync(snapshot)));
      return ["etcdutl", "snapshot", "restore", file];
    }));

  const archive = join(folder, "archive.tar.gz");
  if (existsSync(archive)) {
    test(`a backup archive written by ${release} restores with all its data`, () =>
      checkRestore(folder, (scratch) => {
        runProgram("tar", ["xzf", archive, "-C", scratch]);
        return ["backup", "restore", "--from", join(scratch, "archive"), "--keep-revisions"];
      }));

    test(`a member continues the backup archive written by ${release}`, async () => {
      await using member = await prepareMember(kvorumServer()!);
      const scratch = dirname(member.dataDirectory);
      const path = join(scratch, "archive");
      runProgram("tar", ["xzf", archive, "-C", scratch]);
      unpackData(join(folder, "crashed.tar.gz"), member);
      member.flags = [...member.flags, `--backup-url=${path}`];
      await member.start();
      await until(async () => /verified the backup|backup failed/.test(member.output), {
        limitMs: HANG_LIMIT_MS,
        what: "the first verification",
      });
      await member.stop();
      assert.match(member.output, /resumed the backup chain.*verified the backup by replaying it/s);
      runProgram(join(repositoryRoot, "bin/kvorum"), ["backup", "verify", "--from", path]);
    });
  }

  const restored = join(folder, "restored.tar.gz");
  if (existsSync(restored)) {
    test(`a cluster that ${release} restored keeps its data, restore ID and schema`, async () => {
      await using member = await prepareMember(kvorumServer()!, ["--enable-v2"]);
      unpackData(restored, member);
      await member.start();
      using client = clientOf(member, ROOT);
      assert.deepEqual(await storedContent(client), linesOf(join(folder, "restored.jsonl")));
      assert.deepEqual(await v2Store(member), jsonOf(join(folder, "crashed-v2.json")));
      assert.equal(await restoreIdOf(member), linesOf(join(folder, "restore-id.txt"))[0]);
      const key = Buffer.from(`${SCHEMA_PREFIX}a`);
      await client.unary(kv.put, { key, value: Buffer.from("1") });
      await assert.rejects(client.unary(kv.put, { key, value: Buffer.from("[]") }), /integer/);
    });
  }

  const damaged = join(folder, "damaged.tar.gz");
  if (existsSync(damaged)) {
    test(`a store that ${release} marked as damaged does not start, and its IDs outlive its WAL`, async () => {
      await using member = await prepareMember(kvorumServer()!);
      unpackData(damaged, member);
      await assert.rejects(member.start(), /kvorum repair/);
      rmSync(join(member.dataDirectory, "member/wal"), { recursive: true });
      const id = /"member":"(\w+)"/.exec(readFileSync(join(folder, "clean.jsonl"), "utf8"))![1];
      const { stdout } = await runKvorum(["repair", "--data-dir", member.dataDirectory]);
      assert.match(stdout, RegExp(`${id} of cluster`));
    });

    test(`a host that failed under ${release} stays critical`, async () => {
      await using member = await prepareMember(kvorumServer()!);
      unpackData(join(folder, "clean.tar.gz"), member);
      assert.equal(await readFailedHost(member), "h1 r1 8080 critical");
    });
  }
}

/** @param prepare - writes the input to `scratch`, and returns the arguments for `kvorum`. */
async function checkRestore(folder: string, prepare: (scratch: string) => string[]): Promise<void> {
  await using member = await prepareMember(kvorumServer()!, ["--enable-v2"]);
  restore(member, prepare(dirname(member.dataDirectory)));
  await member.start();
  using client = clientOf(member, ROOT);
  // A restore creates a new cluster, so the member entry differs.
  const isData = (line: string): boolean => !line.startsWith('{"member"');
  assert.deepEqual(
    (await storedContent(client)).filter(isData),
    linesOf(join(folder, "crashed.jsonl")).filter(isData),
  );
  // The releases that have this file also save v2 data in their snapshots.
  if (existsSync(join(folder, "restored.tar.gz")))
    assert.deepEqual(await v2Store(member), jsonOf(join(folder, "crashed-v2.json")));
}

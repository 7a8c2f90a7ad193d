/** Go etcd's data must not look damaged after SIGKILL, and must be rewritten only on request. */

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { appendFileSync, cpSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { SeededRandom } from "@kvorum/base";
import type { etcdserverpb } from "@kvorum/proto";
import { dataLayout } from "@kvorum/storage";
import {
  goServer,
  MemberProcess,
  RawClient,
  referenceServer,
  skipWithout,
  TemporaryDirectory,
  testSeeds,
  until,
} from "@kvorum/testkit";
import { runKvorum } from "@kvorum/testkit/features";
import { GO_FLAGS, PAGE } from "./testing/power-cut/recording.ts";

const skip = skipWithout("etcd", "etcdctl", "etcd-3.5", "etcd-3.6", "etcd-3.7");
const VERSIONS = ["3.4", "3.5", "3.6", "3.7"] as const;

const repair = (directory: string, ...flags: string[]) =>
  runKvorum(["repair", "--data-dir", directory, ...flags]);

function restore(file: string, directory: string): void {
  const flags = ["--skip-hash-check", "--name=m1", "--initial-cluster=m1=http://localhost:2380"];
  execFileSync("etcdctl", ["snapshot", "restore", file, ...flags, "--data-dir", directory], {
    env: { ...process.env, ETCDCTL_API: "3" },
    stdio: "pipe",
  });
}

function tearLastRecord(directory: string): void {
  const { walDirectory } = dataLayout(directory);
  const path = join(walDirectory, readdirSync(walDirectory).find((name) => name.endsWith(".wal"))!);
  const content = readFileSync(path).subarray(0, 1 << 16);
  let end = 0;
  while (content.readUInt32LE(end) > 0)
    end += 8 + content.readUInt32LE(end) + (content[end + 7]! & 7);
  writeFileSync(path, content.subarray(0, end - 8));
}

/** Runs until the member exits. Values repeat, and some guards fail, which makes matches ambiguous. */
async function write(client: RawClient, random: SeededRandom, done: () => void): Promise<never> {
  for (; ; done()) {
    const key = Buffer.from(`k${random.below(40)}`);
    const put = { key, value: Buffer.alloc(random.pick([10, 900, 5000]), 65 + random.below(2)) };
    const { kvs, header } = await client.invoke<etcdserverpb.RangeResponse>("KV/Range", { key });
    const modRevision = BigInt(
      random.pick([0, kvs[0]?.modRevision ?? 0, kvs[0]?.modRevision ?? 0]),
    );
    const kind = random.below(60);
    const change = kind % 4 === 0 ? { requestDeleteRange: { key } } : { requestPut: put };
    if (kind === 0) await client.invoke("Maintenance/Defragment", {});
    else if (kind < 3) {
      const revision = header!.revision - random.pick([0, 0, 20]);
      await client
        .invoke("KV/Compact", { revision })
        .catch((error) => assert.match(`${error}`, /compacted/));
    } else if (kind < 12) await client.invoke("KV/Put", put);
    else
      await client.invoke("KV/Txn", {
        compare: [{ key, target: 2, modRevision }],
        success: [change],
      });
  }
}

test("no damage is found after SIGKILL, a restore or a repair", { skip }, async () => {
  for (const seed of testSeeds("1-1")) {
    using parent = TemporaryDirectory.create({ name: "healthy-go" });
    const random = new SeededRandom(seed);
    const version = VERSIONS[seed % VERSIONS.length]!;
    const command = (version === "3.4" ? referenceServer() : goServer(version))!;
    const at = (name: string) => join(parent.path, name);
    const requireHealthy = async (name: string) => {
      const { exit, stdout } = await runKvorum(["doctor", "--data-dir", at(name)]);
      assert.equal(exit, 0, `KVORUM_SEEDS=${seed}-${seed}: ${stdout}`);
    };
    const runAndKill = async (name: string) => {
      await using member = await MemberProcess.start({
        command,
        dataDirectory: at(name),
        flags: GO_FLAGS,
      });
      const client = await RawClient.connect({ port: member.clientPort });
      let left = 50 + random.below(150);
      const writers = Promise.allSettled([1, 2, 3].map(() => write(client, random, () => left--)));
      await until(() => left <= 0);
      await member.kill();
      await writers;
      client.close();
      await requireHealthy(name);
    };
    await runAndKill("first");
    await runAndKill("first");
    const flags = ["--rewrite", "--apply", "--out", at("repaired"), "--target-version", version];
    const { exit, stdout, stderr } = await repair(at("first"), ...flags);
    assert.equal(exit, 0, stdout + stderr);
    await requireHealthy("repaired");
    await runAndKill("repaired");
    // The free pages of this file hold revisions of the earlier history.
    const file = dataLayout(at("first")).bboltFile;
    if (version >= "3.6") continue;
    restore(file, at("restored"));
    await requireHealthy("restored");
    await runAndKill("restored");
  }
});

test("intact data is rewritten only on request, or with a torn WAL, and never blindly", {
  skip,
}, async () => {
  await using member = await MemberProcess.start({ command: goServer("3.5")!, flags: GO_FLAGS });
  const client = await RawClient.connect({ port: member.clientPort });
  await client.invoke("KV/Put", { key: Buffer.from("key") });
  await client.invoke("Cluster/MemberAdd", {
    peerURLs: [member.peerUrl.replace("127.0.0.1", "127.0.0.2")],
  });
  client.close();
  await member.kill();
  const { dataDirectory: directory } = member;
  const apply = ["--apply", "--out", join(directory, "out")];

  const plan = await repair(directory);
  assert.match(
    plan.stdout,
    /no damage found.*If etcd still fails.*member remove.*member add.*--rewrite/s,
  );
  assert.equal(plan.exit, 0);
  assert.match((await repair(directory, ...apply)).stderr, /nothing to repair/);
  assert.match((await repair(directory, ...apply, "--rewrite")).stderr, /do not respond/);
  const { stdout } = await repair(directory, "--rewrite", "--others-lost", "--target-version=3.6");
  assert.match(stdout, /^Damage: .*\nResult: +1 key, .*\nLoses: .*\nNext: .*--apply --out/s);
  assert.doesNotMatch(stdout, /v2/);

  tearLastRecord(directory);
  const torn = await repair(directory);
  assert.deepEqual([torn.exit, /torn record/.test(torn.stdout)], [0, true]);
  assert.match((await repair(directory, ...apply)).stderr, /do not respond/);
  assert.match((await repair(directory, ...apply, "--others-lost")).stdout, /Repaired: /);
});

test("after a torn WAL record, the plan uses the pages of a lost commit", { skip }, async () => {
  using parent = TemporaryDirectory.create({ name: "healthy-go" });
  const [earlier, later] = [join(parent.path, "earlier"), join(parent.path, "later")];
  const put = async (dataDirectory: string, key: string) => {
    const command = goServer("3.5")!;
    await using member = await MemberProcess.start({ command, dataDirectory, flags: GO_FLAGS });
    const client = await RawClient.connect({ port: member.clientPort });
    // The value is too long for an inline bucket.
    await client.invoke("KV/Put", { key: Buffer.from(key), value: Buffer.alloc(1100) });
    client.close();
    await member.stop();
  };
  await put(earlier, "first");
  cpSync(earlier, later, { recursive: true });
  await put(later, "second");
  const content = readFileSync(dataLayout(later).bboltFile);
  const leaf = content.subarray(Math.floor(content.indexOf("second") / PAGE) * PAGE);
  const addPageAndTear = (directory: string) => {
    const { bboltFile } = dataLayout(directory);
    leaf.writeUInt32LE(readFileSync(bboltFile).length / PAGE);
    appendFileSync(bboltFile, leaf.subarray(0, PAGE));
    tearLastRecord(directory);
  };
  const restored = join(parent.path, "restored");
  restore(dataLayout(earlier).bboltFile, restored);
  addPageAndTear(earlier);

  const { stdout } = await repair(earlier, "--rewrite");
  assert.match(stdout, /Result: +1 key, .*traces of revision 3.*--keep-readable/s);
  assert.doesNotMatch(stdout, /No known write/);
  assert.match((await repair(earlier, "--rewrite", "--keep-readable")).stdout, /Result: +2 keys/);

  // A snapshot that was saved during writes has such pages too. They are not the restored member's.
  await using member = await MemberProcess.start({
    command: goServer("3.5")!,
    dataDirectory: restored,
    flags: GO_FLAGS,
  });
  await member.stop();
  addPageAndTear(restored);
  const plan = await repair(restored, "--rewrite", "--keep-readable");
  assert.match(plan.stdout, /Result: +1 key, .*No known write/s);
});

/**
 * Tests restoring a cluster whose members were killed under random load. Set KVORUM_SEEDS to
 * repeat a run, and KVORUM_BACKUP_ROUNDS for a longer run.
 */

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import { existsSync, rmdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import {
  Archive,
  DEFAULT_S3_SETTINGS,
  findRestorePoint,
  OfflineStore,
  openDestination,
  parseLocation,
  replayTo,
} from "@kvorum/archive";
import { Seaweed } from "@kvorum/archive/testing";
import { SeededRandom } from "@kvorum/base";
import { testSeed } from "@kvorum/base/testing";
import { Etcd } from "@kvorum/library";
import {
  Cluster,
  type ClusterMember,
  isHealthy,
  kvorumServer,
  MemberProcess,
  referenceServer,
  repositoryRoot,
  skipWithout,
  TemporaryDirectory,
} from "@kvorum/testkit";
import { kv } from "@kvorum/transport";
import {
  backup,
  backupJson,
  restoreFlags,
  startRestored,
  waitForWriter,
} from "./testing/backup-commands.ts";
import { observeMember, observeReplay } from "./testing/observed-state.ts";
import { RandomLoad, ROOT } from "./testing/random-load.ts";

const SEGMENT_INTERVAL_MS = 200;
const RESTORES = 100;
const ROUNDS = Number(process.env["KVORUM_BACKUP_ROUNDS"] ?? 2);
const MEMBER_FLAGS = ["--enable-v2=true", "--bcrypt-cost=4", "--unsafe-no-fsync"];

async function runScenario(t: TestContext, url: string, server: Seaweed | null): Promise<void> {
  const seed = testSeed(randomBytes(3).readUIntBE(0, 3));
  t.diagnostic(`seed ${seed}`);
  const random = new SeededRandom(seed);
  const s3Flags = server?.flags ?? [];
  const cluster = await Cluster.start({
    programs: [kvorumServer()!, kvorumServer()!, kvorumServer()!],
    flags: [
      ...MEMBER_FLAGS,
      ...s3Flags,
      `--backup-url=${url}`,
      `--backup-segment-interval=${SEGMENT_INTERVAL_MS}ms`,
      "--backup-verify-interval=0",
    ],
  });
  const load = new RandomLoad(cluster, random);
  t.after(() => {
    load.close();
    return cluster.dispose();
  });
  await load.enableAuth();
  const via = (member: ClusterMember) => [
    `--endpoints=${member.clientUrl}`,
    `--user=${ROOT.user}:${ROOT.password}`,
  ];
  const first = await waitForWriter(via(cluster.up[0]!), ({ chain }) => chain !== null);
  const owner = cluster.members.find(({ name }) => name === first.name)!;
  const chain = first.chain!;
  const inChain = (revision: number) =>
    waitForWriter(
      via(cluster.up[0]!),
      (status) => status.chain === chain && status.archived!.revision >= revision,
    );

  const steps = Math.ceil(RESTORES / 5);
  await load.run(steps);
  for (let round = 0; round < ROUNDS; round++) {
    const victim = round % 2 === 0 ? owner : await load.leader();
    await victim.kill();
    await load.run(steps);
    // With S3, another member takes over and continues the same chain.
    if (server !== null) await inChain(await load.put(cluster.up[0]!));
    victim.launch();
    while (!(await isHealthy(victim.place.clientPort))) await sleep(20);
    if (server !== null && round === 0) {
      await server.kill();
      await load.run(steps);
      await waitForWriter(
        via(owner),
        ({ errors, lagSeconds }) => "segment" in errors && lagSeconds > 0,
      );
      await server.start();
    } else await load.run(steps);
    await inChain(await load.put(owner));
    if (round === 0) assert.equal((await backupJson("now", ...via(owner))).chain, chain);
  }

  // Kill every member under load, as soon as the writer has archived a write. Only the writes of
  // the current segment may be lost. The backup extension's unit tests cover the segment interval.
  const dueRevision = await load.put(owner);
  let isArchived = false;
  await Promise.all([
    inChain(dueRevision).then(() => {
      isArchived = true;
    }),
    (async () => {
      while (!isArchived) await load.run(1);
    })(),
  ]);
  await Promise.all(cluster.members.map((member) => member.kill()));

  const from = [`--from=${url}`, `--chain=${chain}`, ...s3Flags];
  const [verified] = (await backupJson("verify", ...from)).chains;
  assert.deepEqual([verified.depth, verified.fullsCount], ["replay", 2]);

  using work = TemporaryDirectory.create({ name: "replay" });
  const s3 = server?.settings ?? DEFAULT_S3_SETTINGS;
  const archive = new Archive(
    await openDestination({ location: parseLocation(url), s3, environment: {} }),
  );
  t.after(() => archive.destination.close());
  const chains = await archive.chains();
  const { end } = (await findRestorePoint(archive, chains, { kind: "latest" }, chain)).chain;
  assert.ok(
    end.revision >= dueRevision,
    `the archive ends at ${end.revision}, before ${dueRevision}`,
  );

  const candidates = [...load.states.keys()].filter((revision) => revision <= end.revision);
  const pick = () => candidates.splice(random.below(candidates.length), 1)[0]!;
  const revision = pick();
  candidates.push(revision);
  for (let count = 0; count < RESTORES; count++) {
    const value = pick();
    const point = await findRestorePoint(archive, chains, { kind: "revision", value }, chain);
    const state = await replayTo(
      { archive, workDirectory: work.path, load: OfflineStore.load },
      point,
    );
    try {
      assert.deepEqual(observeReplay(state), load.states.get(value), `revision ${value}`);
    } finally {
      await state.close();
    }
  }

  await using restored = await startRestored(
    [...from, `--revision=${revision}`, "--keep-revisions"],
    MEMBER_FLAGS,
  );
  const etcd = new Etcd({ endpoints: [restored.member.clientUrl], ...ROOT, timeoutMs: 60_000 });
  t.after(() => etcd.close());
  assert.deepEqual(
    await observeMember(etcd, restored.member.clientUrl, revision),
    load.states.get(revision),
  );

  await t.test("Go etcd restores an export", { skip: skipWithout("etcd", "etcdctl") }, async () => {
    const path = join(work.path, "export.db");
    const exported = await backupJson("export", path, ...from, `--revision=${revision}`);
    await using go = await MemberProcess.prepare({ command: referenceServer()! });
    // Go's etcdctl requires that the data directory does not exist.
    rmdirSync(go.dataDirectory);
    execFileSync("etcdctl", ["snapshot", "restore", path, ...restoreFlags(go)], {
      stdio: "pipe",
    });
    await go.start();
    const client = new Etcd({ endpoints: [go.clientUrl], ...ROOT, timeoutMs: 60_000 });
    try {
      const read = (from: Etcd) =>
        from.client.unary(kv.range, {
          key: Buffer.from([0]),
          rangeEnd: Buffer.from([0]),
          revision,
        });
      const { kvs } = await read(client);
      assert.equal(kvs.length, exported.keys);
      assert.deepEqual(kvs, (await read(etcd)).kvs);
    } finally {
      client.close();
    }
  });
}

/** Uses the release fixture, because the objects of a random load differ from run to run. */
async function checkCorruptObjects(t: TestContext, server: Seaweed): Promise<void> {
  const fixture = join(repositoryRoot, "packages/features/backup/fixtures/v1");
  const url = `s3://${server.bucket}/corrupt`;
  const open = (at: string) =>
    openDestination({ location: parseLocation(at), s3: server.settings, environment: {} });
  const [source, bucket] = [await open(join(fixture, "archive")), await open(url)];
  t.after(() => bucket.close());
  const objects = new Map<string, Buffer>();
  for (const { name, sizeBytes } of await source.list())
    objects.set(name, (await source.read(name, 0, sizeBytes))!);
  const replace = async (name: string, bytes: Buffer | null) => {
    await bucket.remove(name);
    if (bytes !== null) await bucket.create(name, [bytes]);
  };
  for (const [name, bytes] of objects) await bucket.create(name, [bytes]);
  const identity = `--backup-age-identity-file=${join(fixture, "identity.txt")}`;
  const from = [`--from=${url}`, identity, ...server.flags];
  assert.equal((await backupJson("verify", ...from)).ok, true);

  using work = TemporaryDirectory.create({ name: "export" });
  const path = join(work.path, "export.db");
  const remove = () => null;
  const truncate = (bytes: Buffer) => bytes.subarray(0, -5);
  const alter = (bytes: Buffer) =>
    Buffer.concat([bytes.subarray(0, -1), Buffer.of(~bytes.at(-1)!)]);
  for (const [suffix, corrupt, problem] of [
    ["10.seg", remove, "is missing"],
    ["10.seg", truncate, "is truncated"],
    ["10.seg", alter, "is corrupt"],
    ["f.v2.gz.age", remove, "is missing"],
    ["f.db.gz.age", truncate, "is truncated"],
    ["f.db.gz.age", alter, "is corrupt"],
  ] as const) {
    const [name, bytes] = [...objects].find(([key]) => key.endsWith(suffix))!;
    await replace(name, corrupt(bytes));
    const expected = new RegExp(`${name} ${problem}.*last restorable point before it is index 15 `);
    const verified = await backup("verify", ...from);
    assert.equal(verified.exit, 1);
    assert.match(verified.stdout, expected);
    const exported = await backup("export", path, ...from);
    // If a full snapshot is corrupt, the previous full snapshot and the log are used instead.
    const isSegment = suffix.endsWith(".seg");
    if (isSegment) assert.match(exported.stderr, expected);
    else assert.match(exported.stdout, /Exported index 17 /);
    assert.equal(existsSync(path), !isSegment);
    rmSync(path, { force: true });
    await replace(name, bytes);
  }
}

test("restores from a directory match the cluster at random revisions", async (t) => {
  using directory = TemporaryDirectory.create({ name: "archive" });
  await runScenario(t, `file://${directory.path}`, null);
});

test("restores from an S3 server that was restarted match the cluster", {
  skip: skipWithout("weed"),
}, async (t) => {
  await using server = await Seaweed.start();
  await runScenario(t, `s3://${server.bucket}/a cluster+1`, server);

  await t.test(
    "a missing, truncated or altered object is named with the last restorable point",
    (inner) => checkCorruptObjects(inner, server),
  );

  await t.test("a large object is uploaded in parts, and is never replaced", async () => {
    const location = parseLocation(`s3://${server.bucket}/large`);
    const destination = await openDestination({ location, s3: server.settings, environment: {} });
    const data = randomBytes((33 << 20) + 5);
    assert.equal(
      await destination.create("object", [data.subarray(0, 100), data.subarray(100)]),
      true,
    );
    assert.equal(await destination.create("object", [Buffer.from("other")]), false);
    assert.deepEqual(await destination.list(), [{ name: "object", sizeBytes: data.length }]);
    for (const offset of [0, (16 << 20) - 9, data.length - 9, data.length]) {
      assert.deepEqual(
        await destination.read("object", offset, 64),
        data.subarray(offset, offset + 64),
      );
    }
    await destination.remove("object");
    assert.equal(await destination.read("object", 0, 1), null);
    destination.close();
  });
});

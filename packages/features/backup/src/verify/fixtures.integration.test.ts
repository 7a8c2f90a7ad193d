import assert from "node:assert/strict";
import { open } from "node:fs/promises";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import {
  Archive,
  DirectoryDestination,
  decodeMetadata,
  digestOf,
  findRestorePoint,
  OfflineStore,
  readIdentities,
  replayTo,
  sha256Of,
  summarize,
} from "@kvorum/archive";
import { repositoryRoot, TemporaryDirectory } from "@kvorum/testkit";
import { openJobs } from "../writer/jobs.ts";
import { verifyChain } from "./verify.ts";

async function openFixture(t: TestContext, name = "v1") {
  const fixtures = join(repositoryRoot, "packages/features/backup/fixtures");
  const destination = new DirectoryDestination({
    url: name,
    path: join(fixtures, name, "archive"),
  });
  const archive = new Archive(destination, await readIdentities(join(fixtures, "v1/identity.txt")));
  const work = TemporaryDirectory.create({ name: "replay" });
  t.after(() => work.remove());
  return {
    context: { archive, workDirectory: work.path, load: OfflineStore.load },
    chains: await archive.chains(),
  };
}

test("an archive of format version 1 restores what its member reported", async (t) => {
  const { context, chains } = await openFixture(t);
  for (const [value, hashKv] of [
    [12, 183921915],
    [17, 2294259907],
  ] as const) {
    const point = await findRestorePoint(context.archive, chains, { kind: "index", value }, "");
    const state = await replayTo(context, point);
    try {
      assert.equal(digestOf(state.store).hashKv, hashKv);
      assert.notEqual(state.store.auth.user("alice"), undefined);
      assert.equal(state.store.lessor.keysCount(7n), 1);
      assert.equal(state.store.keyspace.valueOf("/1/binary"), "\xff\x00");
    } finally {
      await state.close();
    }
  }
});

test("verification reports a snapshot that the replay does not reproduce", async (t) => {
  const { context, chains } = await openFixture(t);
  const chain = chains[0]!;
  const options = { nowMs: chain.end!.timeMs };
  assert.deepEqual((await verifyChain(context, chain, options)).problems, []);
  const [first, second] = chain.fulls;
  const fulls = [first!, { ...second!, state: { ...second!.state, authRevision: 99 } }];
  const { problems } = await verifyChain(context, { ...chain, fulls }, options);
  assert.match(
    problems[0]!.message,
    /f\.json differs from the replay .* authRevision is \d instead of 99/,
  );
});

test("only a member's verification writes its temporary files with writeInSteps()", async (t) => {
  const { context, chains } = await openFixture(t);
  const chain = chains[0]!;
  const nowMs = chain.end!.timeMs;
  const handle = await open(process.execPath);
  await handle.close();
  // `writeInSteps` calls this method once for each step.
  const steps = t.mock.method(Object.getPrototypeOf(handle), "writeFile");
  await verifyChain(context, chain, { nowMs });
  assert.equal(steps.mock.callCount(), 0);
  const jobs = openJobs({
    clock: { wallMs: () => nowMs },
    load: context.load,
    openArchive: async () => context.archive,
  } as never);
  await jobs.verify({} as never, { workDirectory: context.workDirectory } as never, chain.name);
  assert.notEqual(steps.mock.callCount(), 0);
});

test("a later format version is rejected with the advice to upgrade", () => {
  const bytes = Buffer.from(JSON.stringify({ format: 2, checksum: sha256Of('{"format":2}') }));
  assert.throws(() => decodeMetadata("x.json", bytes), /x\.json has format version 2.*upgrade/);
});

test("an archive with heartbeats and a replaced chain restores what its member reported", async (t) => {
  const { context, chains } = await openFixture(t, "v1-heartbeats");
  const [damaged, repaired] = await summarize(context.archive, chains, 0);
  assert.match(damaged!.problems.join(), /\.seg failed verification/);
  assert.deepEqual([damaged!.ranges.at(-1)!.to.revision, repaired!.problems], [2, []]);
  const idle = { kind: "time", value: Date.parse(repaired!.currentAt!) - 1 } as const;
  const point = await findRestorePoint(context.archive, chains, idle, "");
  assert.ok(point.warning === null && point.timeMs! < idle.value);
  const state = await replayTo(context, point);
  try {
    assert.equal(state.digest().hashKv, 962318141);
  } finally {
    await state.close();
  }
});

test("an archive with a peer's clock offset rejects a time, and restores what its member reported", async (t) => {
  const { context, chains } = await openFixture(t, "v1-peer-clocks");
  const pointAt = (kind: "time" | "revision", value: number) =>
    findRestorePoint(context.archive, chains, { kind, value }, "");
  const timeMs = Date.parse("2027-01-08T19:48:46Z");
  await assert.rejects(pointAt("time", timeMs), /a peer's clock was 10 s ahead/);
  const state = await replayTo(context, await pointAt("revision", 9));
  try {
    assert.equal(state.digest().hashKv, 1771092347);
  } finally {
    await state.close();
  }
});

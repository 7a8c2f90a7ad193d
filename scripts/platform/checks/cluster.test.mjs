import assert from "node:assert/strict";
import { existsSync, readdirSync, writeFileSync } from "node:fs";
import { test } from "node:test";
import {
  assertSameHashes,
  eventually,
  memberId,
  run,
  sendSnapshot,
  startCluster,
} from "./support.mjs";

test("a cluster", async (t) => {
  const members = await startCluster(t);
  const [a, b, c] = members;
  const join = [`--join=${a.url},${b.url}`, "--join-replace-after=1s"];
  const assertWhole = async () => {
    await eventually(async () => {
      const voters = (await a.client.cluster.members()).filter(({ isLearner }) => !isLearner);
      assert.equal(voters.length, 3);
    });
    await assertSameHashes(members);
  };

  await t.test("sends a snapshot to a lagging member", async () => {
    await sendSnapshot(members, a, c);
    await assertWhole();
  });

  await t.test("replaces a member with --join-after-damage", async () => {
    await c.kill();
    writeFileSync(`${c.dataDir}/member/snap/kvorum.mdb`, Buffer.alloc(65_536, 1));
    await c.start(...join, "--join-after-damage", "--join-after-removal");
    assert.ok(readdirSync(c.dataDir).some((name) => name.startsWith("damaged-")));
    await assertWhole();
  });

  await t.test("takes a member back with --join-after-removal", async () => {
    const id = await memberId(c);
    await eventually(() => a.client.cluster.remove(id));
    assert.equal(await c.process.exited, 0);
    assert.ok(existsSync(`${c.dataDir}/member.removed`), c.process.output);
    await c.start(...join);
    await assertWhole();
  });

  await t.test("is recovered from one member", async () => {
    await Promise.all(members.map((member) => member.kill()));
    await run("kvorum", "recover", `--data-dir=${a.dataDir}`, "--assume-lost=b,c", "--apply");
    assert.equal(await (await a.start()).count(), 200);
  });
});

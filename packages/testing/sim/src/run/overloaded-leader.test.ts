/** Tests a leader that receives more messages than it can process. */

import assert from "node:assert/strict";
import { after, test } from "node:test";
import { setWalDefaults } from "../environment/wal-settings.ts";
import { RANGE, start } from "../testing/scripted-cluster.ts";

after(setWalDefaults(65_536));

test("the followers' reads do not make the backlog of a slow leader grow", async () => {
  const settings = { heartbeatIntervalMs: 50, electionTimeoutMs: 250 };
  const { cluster, leader, followers, run, call, put } = await start(4, settings);
  cluster.slow(leader, 10);
  const calls = [];
  for (let i = 0; i < 400; i++) {
    const follower = followers[i % followers.length]!;
    calls.push(call(follower, "KV/Range", RANGE));
    if (i % 20 === 0) calls.push(put(follower));
    await run(50);
  }
  await run(3000);
  for (const { error, elapsedMs } of calls) {
    assert.equal(error, "");
    assert.ok(elapsedMs < 3000, `a call took ${elapsedMs} ms`);
  }
});

/** Tests elections without pre-vote, in which every campaign raises the term. */

import assert from "node:assert/strict";
import { after, test } from "node:test";
import { setWalDefaults } from "../environment/wal-settings.ts";
import { ELECTION_TIMEOUT_MS, type ScriptedCluster, start } from "../testing/scripted-cluster.ts";

after(setWalDefaults(65_536));

/** Each variant gives the members other roles and other election timeouts. */
const VARIANTS = [0, 1, 2, 3, 4, 5, 6, 7];

async function writeSome({ leader, put, run }: ScriptedCluster, count: number): Promise<void> {
  for (let i = 0; i < count; i++) {
    put(leader);
    await run(17);
  }
}

test("a member that reaches only one peer does not keep a quorum from electing a leader", async () => {
  for (const variant of VARIANTS) {
    const scripted = await start(5, { preVote: false });
    const { cluster, leader, followers, run, cut } = scripted;
    const [outsider, , ...unreached] = followers.map((_, i) => followers[(i + variant) % 4]!);
    await writeSome(scripted, variant);
    cluster.crash(leader, "power");
    for (const member of unreached) cut(outsider!, member);
    await run(10 * ELECTION_TIMEOUT_MS);
    assert.notEqual(cluster.leader(), null, `variant ${variant}`);
  }
});

test("a long time without a quorum does not delay the election that follows it", async () => {
  for (const variant of VARIANTS) {
    const scripted = await start(3, { preVote: false });
    const { cluster, network, leader, followers, run, cut } = scripted;
    await writeSome(scripted, variant);
    for (const follower of followers) cut(leader, follower);
    cut(followers[0]!, followers[1]!);
    await run((20 + variant) * ELECTION_TIMEOUT_MS);
    network.healAll();
    await run(2 * ELECTION_TIMEOUT_MS);
    assert.notEqual(cluster.leader(), null, `variant ${variant}`);
  }
});

test("a member that already campaigns through one peer does not delay the election after a crash", async () => {
  for (const variant of VARIANTS) {
    const scripted = await start(5, { preVote: false });
    const { cluster, leader, followers, run, cut } = scripted;
    const [outsider, , ...unreached] = followers.map((_, i) => followers[(i + variant) % 4]!);
    await writeSome(scripted, variant);
    for (const member of [leader, ...unreached]) cut(outsider!, member);
    await run(8 * ELECTION_TIMEOUT_MS);
    cluster.crash(leader, "power");
    await run(5 * ELECTION_TIMEOUT_MS);
    assert.notEqual(cluster.leader(), null, `variant ${variant}`);
  }
});

/** While a connected quorum has healthy disks, writes to those members succeed during a stall. */

import assert from "node:assert/strict";
import { after, test } from "node:test";
import { SeededRandom } from "@kvorum/base";
import { IS_DRILL, testSeeds } from "@kvorum/testkit";
import { setWalDefaults } from "../environment/wal-settings.ts";
import { start } from "../testing/scripted-cluster.ts";

after(setWalDefaults(65_536));

/** Covers the 5 s until a stall is reported, a failed handover, and a restarted member's publication. */
const RECOVERY_MS = 20_000;

for (const seed of testSeeds(IS_DRILL ? "100" : "8")) {
  test(`healthy members serve writes while a minority stalls: KVORUM_SEEDS=${seed}-${seed}`, async () => {
    const random = new SeededRandom(seed);
    const minority = random.pick([1, 1, 2]);
    const { cluster, network, leader, followers, stall, cut, put, run } = await start(
      2 * minority + 1,
      {
        quotaBackendBytes: 0,
        snapshotCount: 10,
        snapshotCatchUpEntries: 5,
        catchUpLogBytes: random.pick([0, 0, 1 << 20]),
        flowLimits: random.pick([{}, { earlyEntries: 5 }]),
      },
    );
    async function write(count: number) {
      for (let i = 0; i < count; i++) {
        put(leader);
        await run(30);
      }
    }
    const stalled = (random.chance(3, 4) ? [leader, ...followers] : followers).slice(0, minority);
    const healthy = cluster.members.filter((member) => !stalled.includes(member));
    // These return during the stall, and need entries from memory, from the WAL, or a snapshot.
    const absent = followers.slice(-1 - random.below(minority));
    for (const member of absent) {
      if (random.chance(1, 2)) cluster.crash(member, random.pick(["exit", "power"] as const));
      else for (const other of cluster.members) cut(member, other);
    }
    await write(random.pick([2, 60, 60]));
    await run(random.below(2000));
    for (const member of stalled) {
      member.disk.stallsStore = random.chance(1, 2);
      stall(member, 3_600_000);
    }
    await write(random.below(10));
    await run(random.below(7000));
    network.healAll();
    for (const member of absent) cluster.start(member);

    let unserved = healthy;
    for (let elapsedMs = 0; elapsedMs < RECOVERY_MS && unserved.length > 0; elapsedMs += 500) {
      const writes = healthy.map((member) => (member.life?.isServing ? put(member) : null));
      await run(500);
      unserved = healthy.filter((_, i) => !writes[i]?.response.length);
    }
    assert.deepEqual([unserved.map(({ name }) => name), cluster.violations], [[], []]);
  });
}

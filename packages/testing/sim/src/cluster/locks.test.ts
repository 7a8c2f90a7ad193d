/** Tests the Lock and Election services on followers while leaders crash. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { etcdserverpb, v3electionpb, v3lockpb } from "@kvorum/proto";
import type { Scheduler } from "../environment/scheduler.ts";
import { setWalDefaults } from "../environment/wal-settings.ts";
import { makeCluster } from "../testing/calm-cluster.ts";
import type { SimulatedCluster, SimulatedMember } from "./cluster.ts";

async function threeMembers(): Promise<{ cluster: SimulatedCluster; scheduler: Scheduler }> {
  const { cluster, scheduler } = makeCluster(3);
  for (const member of cluster.members) cluster.start(member);
  await scheduler.run(10_000);
  return { cluster, scheduler };
}

interface Outcome {
  response: Uint8Array | null;
  error: string | null;
}

function call(
  cluster: SimulatedCluster,
  member: SimulatedMember,
  path: string,
  request: Uint8Array,
): Outcome {
  const outcome: Outcome = { response: null, error: null };
  cluster.connect(member)!.unary(
    path,
    request,
    { timeoutMs: null },
    {
      responded: (response) => {
        outcome.response = response;
      },
      failed: ({ message }) => {
        outcome.error = message;
      },
      lost: (reason) => {
        outcome.error = reason;
      },
    },
  );
  return outcome;
}

test("a Lock or Campaign call waiting on a follower succeeds even if the leader crashes", async () => {
  const undo = setWalDefaults(65_536);
  try {
    const { cluster, scheduler } = await threeMembers();
    const leader = cluster.leader()!;
    const follower = cluster.members.find((member) => member !== leader)!;
    const name = new Uint8Array([0x6c]);
    const run = async (path: string, request: Uint8Array): Promise<Uint8Array> => {
      const outcome = call(cluster, follower, path, request);
      await scheduler.run(scheduler.nowMs + 1000);
      assert.ok(outcome.response !== null, `${path}: ${outcome.error}`);
      return outcome.response;
    };
    for (const ID of [1n, 2n, 3n, 4n]) {
      const grant = etcdserverpb.encodeLeaseGrantRequest({ ID, TTL: 600 });
      await run("/etcdserverpb.Lease/LeaseGrant", grant);
    }
    const LOCK = "/v3lockpb.Lock/Lock";
    const CAMPAIGN = "/v3electionpb.Election/Campaign";
    const locked = await run(LOCK, v3lockpb.encodeLockRequest({ name, lease: 1n }));
    const election = new Uint8Array([0x65]);
    const won = await run(
      CAMPAIGN,
      v3electionpb.encodeCampaignRequest({ name: election, lease: 3n }),
    );
    const waiting = [
      call(cluster, follower, LOCK, v3lockpb.encodeLockRequest({ name, lease: 2n })),
      call(
        cluster,
        follower,
        CAMPAIGN,
        v3electionpb.encodeCampaignRequest({ name: election, lease: 4n }),
      ),
    ];
    await scheduler.run(scheduler.nowMs + 1000);
    cluster.crash(leader, "exit");
    await scheduler.run(scheduler.nowMs + 10_000);
    assert.deepEqual(waiting, [
      { response: null, error: null },
      { response: null, error: null },
    ]);
    const { key } = v3lockpb.decodeLockResponse(locked);
    await run("/v3lockpb.Lock/Unlock", v3lockpb.encodeUnlockRequest({ key }));
    const { leader: leadership } = v3electionpb.decodeCampaignResponse(won);
    const resign = v3electionpb.encodeResignRequest({ leader: leadership! });
    await run("/v3electionpb.Election/Resign", resign);
    await scheduler.run(scheduler.nowMs + 1000);
    for (const { response, error } of waiting) assert.ok(response !== null, String(error));
    assert.deepEqual(cluster.violations, []);
  } finally {
    undo();
  }
});

import assert from "node:assert/strict";
import { test } from "node:test";
import { etcdserverpb } from "@kvorum/proto";
import { calmNetwork } from "../environment/network.ts";
import { start } from "../testing/scripted-cluster.ts";

const QUEUE_BYTES = 10_000;
const PUT = etcdserverpb.encodePutRequest({ key: Uint8Array.of(1), value: new Uint8Array(1000) });

for (const role of ["follower", "leader"]) {
  test(`a burst of puts on the ${role} succeeds although it exceeds the send queues`, async () => {
    const { network, leader, followers, call, run } = await start(3, { quotaBackendBytes: 0 });
    network.settings = { ...calmNetwork, streamBytesPerMs: 100, streamQueueBytes: QUEUE_BYTES };
    const follower = followers[0]!;
    const puts = [];
    for (let count = 0; count < 50; count++) {
      puts.push(call(role === "leader" ? leader : follower, "KV/Put", PUT));
      await run(1);
    }
    await run(10_000);
    for (const { error, response } of puts) assert.ok(response.length > 0, error);
    assert.ok(puts.at(-1)!.elapsedMs > 400, "the bandwidth is not limited");
    // Raft resends the leader's entries, but not a follower's proposals.
    assert.equal(network.counts.overflowed > 0, role === "leader");
  });
}

/** What the clients of an impaired member can rely on. Each invariant rejects if it is violated. */

import assert from "node:assert/strict";
import { etcdserverpb as pb, v3lockpb } from "@kvorum/proto";
import { PUT, RANGE } from "../testing/scripted-cluster.ts";
import type { GoClient } from "./go-client.ts";
import { startScenario } from "./scenario.ts";
import type { SteadyFault } from "./steady-faults.ts";

/** The time that a member gets to detect a fault. A write that it forwards earlier may be lost. */
const DETECTION_MS = 4000;
const FAULT_MS = 30_000;
const LOCK = "/v3lockpb.Lock/Lock";

/** Reads, writes and watches proceed if one endpoint reaches the leader and keeps applying. */
export async function callsFinish(fault: SteadyFault, seed: number): Promise<void> {
  const scenario = await startScenario(seed);
  const { victim, others, connect, finish, must, run } = scenario;
  const lists = [
    [victim, others[0]!],
    [others[0]!, victim],
    [victim, ...others],
  ];
  if (fault.ability === "applies") lists.push([victim]);
  const users = [];
  for (const members of lists) {
    const watch = (await connect(members)).watch(pb.decodePutRequest(PUT).key);
    users.push({
      name: `endpoints ${members.map(({ name }) => name)}`,
      watch,
      client: await connect(members),
    });
  }
  void scenario.keepWriting();
  await run(500);
  await fault.inject(scenario);
  void scenario.call(victim, "KV/Range", RANGE);
  await run(DETECTION_MS);
  const { revision } = pb.decodePutResponse(await must("KV/Put", PUT)).header!;

  const use = async ({ name, client }: { name: string; client: GoClient }): Promise<void> => {
    for (const timeoutMs of [8000, 8000, Infinity]) {
      const results = await Promise.all([
        client.call("KV/Range", RANGE, timeoutMs),
        client.call("KV/Put", PUT, timeoutMs),
      ]);
      for (const result of results) assert.ok(typeof result !== "string", `${name}: ${result}`);
      await client.sleep(5000);
    }
  };
  await finish(Promise.all(users.map(use)));
  for (const { name, watch } of users)
    assert.ok(watch.revision >= revision, `${name}: a watch is silent`);
}

/** A lease survives if it is renewed through a member that reaches the leader and knows the token. */
export async function leasesSurvive(fault: SteadyFault, seed: number): Promise<void> {
  const scenario = await startScenario(seed);
  const { victim, others, connect, must, run, random } = scenario;
  const lists = [
    [victim, others[0]!],
    [others[0]!, victim],
    [victim, ...others],
  ];
  if (fault.ability !== "none") lists.push([victim], [victim], [victim]);
  for (const [index, members] of lists.entries()) {
    const ID = BigInt(index + 1);
    await must("Lease/LeaseGrant", pb.encodeLeaseGrantRequest({ ID, TTL: 10 }));
    void (await connect(members)).keepAlive(ID);
    await run(100 + random.below(1000));
  }
  void scenario.keepWriting();
  await fault.inject(scenario);
  for (let elapsedMs = 0; elapsedMs < FAULT_MS; elapsedMs += 500) {
    scenario.call(victim, "KV/Range", RANGE);
    await run(500);
  }
  const { lessor } = others[0]!.life!.member!.store;
  for (const [index, members] of lists.entries())
    assert.ok(
      lessor.exists(BigInt(index + 1)),
      `endpoints ${members.map(({ name }) => name)}: the lease expired`,
    );
}

/** A canceled Lock call leaves the queue after the fault, and never undoes its retry. */
export async function canceledLocksLeave(fault: SteadyFault, seed: number): Promise<void> {
  const scenario = await startScenario(seed);
  const { victim, connect, must, run, random } = scenario;
  const [holder, canceled] = [1n, 2n];
  const request = (id: number, lease: bigint) =>
    v3lockpb.encodeLockRequest({ name: Uint8Array.of(id), lease });
  for (const ID of [holder, canceled])
    await must("Lease/LeaseGrant", pb.encodeLeaseGrantRequest({ ID, TTL: 600 }));
  const client = await connect([victim]);
  const locks = Array.from({ length: 12 }, (_, id) => ({ id, isRetried: id % 2 === 0 }));
  for (const { id } of locks) await must(LOCK, request(id, holder));
  // The calls time out before, while and after the member detects the fault.
  for (const { id } of locks)
    void client.call(LOCK, request(id, canceled), 400 * id + random.below(400));
  void scenario.keepWriting();
  await run(500);
  await fault.inject(scenario);
  await run(5000);
  await must("Lease/LeaseRevoke", pb.encodeLeaseRevokeRequest({ ID: holder }));
  for (const { id, isRetried } of locks) if (isRetried) await must(LOCK, request(id, canceled));
  await run(random.pick([0, 2 * FAULT_MS]));
  scenario.heal();
  await run(FAULT_MS);
  for (const { id, isRetried } of locks) {
    const queue = pb.encodeRangeRequest({
      key: Uint8Array.of(id, 0),
      rangeEnd: Uint8Array.of(id + 1),
    });
    const { kvs } = pb.decodeRangeResponse(await must("KV/Range", queue));
    assert.equal(
      kvs.length,
      isRetried ? 1 : 0,
      isRetried ? `lock ${id} was taken from its holder` : `lock ${id} stays with a canceled call`,
    );
  }
}

/** A load that fits the quota on the running members raises no alarm when a member replays it. */
export async function replayFitsQuota(fault: SteadyFault, seed: number): Promise<void> {
  const scenario = await startScenario(seed, {
    quotaBackendBytes: 200_000,
    backendBatchIntervalMs: 20,
    backendBatchLimit: 10,
    compactionBatchLimit: 20,
    compactionSleepIntervalMs: 10,
  });
  const { cluster, victim, must, run, random } = scenario;
  const put = (id: number) =>
    must("KV/Put", pb.encodePutRequest({ key: Uint8Array.of(2, id), value: new Uint8Array(3000) }));
  for (let id = 0; id < 40; id++) await put(id);
  void scenario.keepWriting();
  await fault.inject(scenario);
  await run(DETECTION_MS);
  for (let round = 0; round < 10; round++) {
    for (let count = 5 + random.below(10); count > 0; count--) await put(0);
    const { revision } = pb.decodePutResponse(await put(0)).header!;
    await must("KV/Compact", pb.encodeCompactionRequest({ revision, physical: true }));
    await run(50);
  }
  scenario.heal();
  if (random.chance(1, 2)) {
    await run(random.below(400));
    cluster.crash(victim, "exit");
    cluster.start(victim);
  }
  await run(2 * FAULT_MS);
  assert.deepEqual(cluster.violations, []);
  const { revision } = pb.decodePutResponse(await put(0)).header!;
  await run(1000);
  assert.ok(victim.life!.member!.store.revision >= revision, "the member has not caught up");
}

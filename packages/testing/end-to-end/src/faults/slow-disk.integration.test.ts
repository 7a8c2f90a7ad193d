/**
 * Tests a member on a disk with slow fsyncs. No write is acknowledged before its fsync returns.
 * Reads, health checks and ticks continue, because the member moves slow fsyncs to the thread pool.
 * See docs/spec/reliability.md 4 (slow disk).
 */

import assert from "node:assert/strict";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { SeededRandom } from "@kvorum/base";
import { until } from "@kvorum/base/testing";
import { etcdserverpb } from "@kvorum/proto";
import {
  etcdMethod,
  isHealthy,
  kvorumServer,
  MemberProcess,
  RawClient,
  SystemCallFaults,
  skipWithout,
  stretched,
} from "@kvorum/testkit";
import { Ledger } from "../durability/ledger.ts";
import { type CompactionBook, checkMember } from "../durability/member-check.ts";
import { RecordedLoad } from "./recorded-load.ts";

const SEED = 4711;
const LOG = "member/wal/0000000000000000-0000000000000000.wal";
const STORE = "member/snap/kvorum.mdb";
/** Limit on the 90th-percentile probe latency. Allows for other load on the host. */
const PROBE_LIMIT_MS = 80;
const LEASE_TTL_SECONDS = 2;
/** Tolerance for strace, which delays a call slightly less than requested. */
const TIMER_SLACK_MS = 5;

const command = kvorumServer();
const skip = command === null ? "packages/commands/etcd is not built" : skipWithout("strace");

for (const delayMs of [100, 500]) {
  const name = `log syncs of ${delayMs} ms: no early acknowledgement, and all else goes on`;
  test(name, { skip }, async (t) => {
    t.diagnostic(`seed ${SEED}`);
    const random = new SeededRandom(SEED);
    const ledger = new Ledger();
    const compaction: CompactionBook = { acknowledged: -1, unknown: new Set() };
    await using member = await MemberProcess.start({ command: command! });
    {
      await using tracer = await slowSyncs(member, { file: LOG, delayMs });
      // The member has not yet detected that the disk is slow, so the first slow fsync still blocks
      // its main thread.
      const first = await RecordedLoad.start({
        port: member.clientPort,
        ledger,
        random,
        writers: 1,
      });
      await first.acknowledged(1);
      await first.stop();

      using client = await RawClient.connect({ port: member.clientPort });
      const before = await status(client);
      await client.invoke("Lease/LeaseGrant", { ID: 77n, TTL: LEASE_TTL_SECONDS });
      const sinceMs = Date.now();
      const load = await RecordedLoad.start({
        port: member.clientPort,
        ledger,
        random,
        writers: 8,
      });
      const probes = probe(member.clientPort);
      await load.acknowledged(40);
      await until(async () => (await leases(client)) === 0, { what: "the lease expires" });
      const latenciesMs = await probes.stop();
      await load.stop();
      assert.deepEqual(load.errors, []);

      const writes = [...first.acknowledgements, ...load.acknowledgements];
      for (const { sentMs, acknowledgedMs } of writes) {
        const tookMs = acknowledgedMs - sentMs;
        assert.ok(
          tookMs >= delayMs - TIMER_SLACK_MS,
          `a write was acknowledged after ${tookMs} ms, though each sync takes ${delayMs} ms`,
        );
      }
      report(t, latenciesMs);
      assert.ok(
        quantile(latenciesMs, 0.9) <= stretched(PROBE_LIMIT_MS),
        `reads and health checks waited ${quantile(latenciesMs, 0.9)} ms`,
      );
      assert.ok(Date.now() - sinceMs >= LEASE_TTL_SECONDS * 1000 - TIMER_SLACK_MS);
      const after = await status(client);
      assert.deepEqual(
        { leader: after.leader, term: after.raftTerm },
        { leader: before.leader, term: before.raftTerm },
      );
      assert.ok(tracer.faults().length > 5);
    }
    await member.kill();
    await member.start();
    using client = await RawClient.connect({ port: member.clientPort });
    await checkMember(client, { ledger, compaction, leases: [], random });
  });
}

test("store syncs of 500 ms do not delay writes, which wait only for the WAL", {
  skip,
}, async (t) => {
  t.diagnostic(`seed ${SEED}`);
  const random = new SeededRandom(SEED);
  const ledger = new Ledger();
  const compaction: CompactionBook = { acknowledged: -1, unknown: new Set() };
  await using member = await MemberProcess.start({ command: command! });
  {
    await using tracer = await slowSyncs(member, { file: STORE, delayMs: 500 });
    const load = await RecordedLoad.start({
      port: member.clientPort,
      ledger,
      random,
      writers: 4,
    });
    const probes = probe(member.clientPort);
    await until(async () => tracer.faults().length >= 4, { what: "the store syncs" });
    const latenciesMs = await probes.stop();
    await load.stop();
    const writesMs = load.acknowledgements.map((ack) => ack.acknowledgedMs - ack.sentMs);
    report(t, latenciesMs);
    assert.ok(quantile(latenciesMs, 0.9) <= stretched(PROBE_LIMIT_MS));
    assert.ok(
      quantile(writesMs, 0.9) <= stretched(PROBE_LIMIT_MS),
      `writes: ${quantile(writesMs, 0.9)} ms`,
    );
  }
  await member.kill();
  await member.start();
  using client = await RawClient.connect({ port: member.clientPort });
  await checkMember(client, { ledger, compaction, leases: [], random });
});

function slowSyncs(
  member: MemberProcess,
  { file, delayMs }: { file: string; delayMs: number },
): Promise<SystemCallFaults> {
  return SystemCallFaults.attach(member.pid!, {
    calls: "fdatasync",
    effect: `delay_exit=${delayMs * 1000}`,
    paths: [join(member.dataDirectory, file)],
  });
}

/**
 * Repeats health checks, linearizable reads and serializable reads in sequence and records their
 * latencies.
 */
function probe(port: number): { stop: () => Promise<number[]> } {
  const latenciesMs: number[] = [];
  let isRunning = true;
  const range = etcdMethod("KV/Range");
  const run = async (): Promise<void> => {
    using client = await RawClient.connect({ port });
    const read = async (serializable: boolean): Promise<boolean> => {
      const key = Buffer.from("key/1");
      const request = etcdserverpb.encodeRangeRequest({ key, serializable });
      return (await client.call(range.path, request)).status === 0;
    };
    const questions = [() => isHealthy(port, 10_000), () => read(false), () => read(true)];
    while (isRunning) {
      for (const question of questions) {
        const startMs = performance.now();
        assert.ok(await question(), "a read or a health check failed");
        latenciesMs.push(performance.now() - startMs);
        await pause(5);
      }
    }
  };
  const done = run();
  return {
    stop: async () => {
      isRunning = false;
      await done;
      return latenciesMs;
    },
  };
}

async function status(client: RawClient): Promise<etcdserverpb.StatusResponse> {
  return client.invoke<etcdserverpb.StatusResponse>("Maintenance/Status", {});
}

async function leases(client: RawClient): Promise<number> {
  const reply = await client.invoke<etcdserverpb.LeaseLeasesResponse>("Lease/LeaseLeases", {});
  return reply.leases.length;
}

function report(t: TestContext, latenciesMs: readonly number[]): void {
  const [median, most] = [quantile(latenciesMs, 0.5), quantile(latenciesMs, 0.9)];
  t.diagnostic(
    `${latenciesMs.length} probes: median ${median.toFixed(1)} ms, 90 % below ${most.toFixed(1)} ms`,
  );
}

function quantile(values: readonly number[], share: number): number {
  assert.ok(values.length > 0, "nothing was measured");
  const sorted = [...values].sort((a, b) => a - b);
  return sorted[Math.min(sorted.length - 1, Math.floor(sorted.length * share))]!;
}

function pause(ms: number): Promise<void> {
  return new Promise((resolve) => {
    setTimeout(resolve, ms);
  });
}

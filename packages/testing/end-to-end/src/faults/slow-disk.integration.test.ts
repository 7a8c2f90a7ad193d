/**
 * Tests a member on a disk with slow fsyncs. No write is acknowledged before its fsync returns.
 * Reads, health checks and ticks continue, because the member moves slow fsyncs to the thread pool.
 * See docs/spec/reliability.md 4 (slow disk).
 */

import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { SeededRandom } from "@kvorum/base";
import { until } from "@kvorum/base/testing";
import type { etcdserverpb } from "@kvorum/proto";
import {
  HANG_LIMIT_MS,
  isHealthy,
  kvorumServer,
  MemberProcess,
  RawClient,
  SystemCallFaults,
  skipWithout,
} from "@kvorum/testkit";
import { Ledger } from "../durability/ledger.ts";
import { type CompactionBook, checkMember } from "../durability/member-check.ts";
import { RecordedLoad } from "./recorded-load.ts";

const SEED = 4711;
const KEY = Buffer.from("probe");
const LOG = "member/wal/0000000000000000-0000000000000000.wal";
const STORE = "member/snap/kvorum.mdb";
/** A sync with this delay does not return until the tracer detaches. */
const HELD_MS = 2 * HANG_LIMIT_MS;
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
      await load.acknowledged(40);
      await until(async () => (await leases(client)) === 0, { what: "the lease expires" });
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

test("during a WAL sync, reads are served, and the write is neither visible nor acknowledged", {
  skip,
}, async () => {
  await using member = await MemberProcess.start({ command: command! });
  using client = await RawClient.connect({ port: member.clientPort });
  const put = (value: string) =>
    client.invoke("KV/Put", { key: KEY, value: Buffer.from(value) }, { timeoutMs: HANG_LIMIT_MS });
  {
    // One slow sync makes the member move the next one to the thread pool.
    await using _ = await slowSyncs(member, { file: LOG, delayMs: 500 });
    await put("old");
  }
  let isAcknowledged = false;
  let written: Promise<void>;
  {
    await using tracer = await slowSyncs(member, { file: LOG, delayMs: HELD_MS });
    written = put("new").then(() => {
      isAcknowledged = true;
    });
    await until(() => tracer.faults().length > 0, { what: "the WAL sync" });
    assert.equal(await read(client, { serializable: true }), "old");
    assert.equal(await read(client, { serializable: false }), "old");
    assert.ok(await isHealthy(member.clientPort, HANG_LIMIT_MS));
    assert.equal(isAcknowledged, false);
  }
  await written;
  assert.equal(await read(client, { serializable: false }), "new");
});

test("writes and reads do not wait for a sync of the store", {
  skip,
}, async (t) => {
  t.diagnostic(`seed ${SEED}`);
  const random = new SeededRandom(SEED);
  const ledger = new Ledger();
  const compaction: CompactionBook = { acknowledged: -1, unknown: new Set() };
  await using member = await MemberProcess.start({ command: command! });
  {
    await using tracer = await slowSyncs(member, { file: STORE, delayMs: HELD_MS });
    const load = await RecordedLoad.start({
      port: member.clientPort,
      ledger,
      random,
      writers: 4,
    });
    await until(() => tracer.faults().length > 0, { what: "the store's sync" });
    await load.acknowledged(load.acknowledgements.length + 40);
    await load.stop();
    assert.deepEqual(load.errors, []);
    using client = await RawClient.connect({ port: member.clientPort });
    assert.equal(await read(client, { serializable: false }), "");
    assert.ok(await isHealthy(member.clientPort, HANG_LIMIT_MS));
    assert.equal(tracer.faults().length, 1, "the first sync has returned");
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

async function read(client: RawClient, options: { serializable: boolean }): Promise<string> {
  const { kvs } = await client.invoke<etcdserverpb.RangeResponse>(
    "KV/Range",
    { key: KEY, ...options },
    { timeoutMs: HANG_LIMIT_MS },
  );
  return Buffer.from(kvs[0]?.value ?? []).toString();
}

async function status(client: RawClient): Promise<etcdserverpb.StatusResponse> {
  return client.invoke<etcdserverpb.StatusResponse>("Maintenance/Status", {});
}

async function leases(client: RawClient): Promise<number> {
  const reply = await client.invoke<etcdserverpb.LeaseLeasesResponse>("Lease/LeaseLeases", {});
  return reply.leases.length;
}

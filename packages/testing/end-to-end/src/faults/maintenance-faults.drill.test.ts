/**
 * Disk faults during maintenance: starting a new WAL segment, saving a snapshot, defragmenting.
 * Either the operation fails and nothing changes, or the member exits and logs the reason.
 * Acknowledged writes must survive in both cases. See docs/spec/reliability.md 4 and 6.
 */

import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { latin1ToBytes, SeededRandom } from "@kvorum/base";
import { etcdserverpb } from "@kvorum/proto";
import {
  etcdMethod,
  type FaultPlan,
  HANG_LIMIT_MS,
  kvorumServer,
  MemberProcess,
  RawClient,
  SystemCallFaults,
  skipWithout,
} from "@kvorum/testkit";
import { Ledger } from "../durability/ledger.ts";
import { type CompactionBook, checkMember } from "../durability/member-check.ts";
import type { Operation } from "../durability/operation.ts";
import { endOf, fatalLine } from "./process-exit.ts";
import { RecordedLoad } from "./recorded-load.ts";

const SEED = 1_618;
/** Size of the first WAL segment, which is the most that a member preallocates at startup. */
const SEGMENT_BYTES = 4_000_000;
const LARGE_VALUE_BYTES = 1_200_000;

const command = kvorumServer();
const skip = command === null ? "packages/commands/etcd is not built" : skipWithout("strace");

interface Books {
  readonly ledger: Ledger;
  readonly compaction: CompactionBook;
  readonly random: SeededRandom;
}

function books(): Books {
  return {
    ledger: new Ledger(),
    compaction: { acknowledged: -1, unknown: new Set() },
    random: new SeededRandom(SEED),
  };
}

async function check(member: MemberProcess, { ledger, compaction, random }: Books): Promise<void> {
  using client = await RawClient.connect({ port: member.clientPort });
  await checkMember(client, { ledger, compaction, leases: [], random });
}

/** Puts one large value and waits for the response. @returns whether it was acknowledged. */
async function putLarge(client: RawClient, { ledger }: Books): Promise<boolean> {
  const id = ledger.nextId;
  const value = new Uint8Array(LARGE_VALUE_BYTES).fill(0x61);
  value.set(latin1ToBytes(`${id}:0 `));
  const request = etcdserverpb.encodePutRequest({ key: latin1ToBytes("large"), value });
  const operation: Operation = {
    id,
    method: "KV/Put",
    request,
    sentAfterRevision: ledger.floorRevision,
    outcome: "unknown",
    revision: 0,
  };
  ledger.sent(operation);
  const reply = await client.call(etcdMethod("KV/Put").path, request, { timeoutMs: HANG_LIMIT_MS });
  if (reply.status !== 0) return false;
  ledger.acknowledged(operation, etcdserverpb.decodePutResponse(reply.body!).header!.revision);
  return true;
}

const cutFaults: readonly FaultPlan[] = [
  { calls: "rename", effect: "error=EIO:when=1" },
  { calls: "fsync", effect: "error=EIO:when=1" },
  { calls: "ftruncate", effect: "error=ENOSPC:when=1" },
];

for (const plan of cutFaults) {
  const name = `${plan.calls}:${plan.effect} while a new segment of the log begins ends the member`;
  test(name, { skip }, async () => {
    const book = books();
    await using member = await MemberProcess.start({ command: command! });
    using client = await RawClient.connect({ port: member.clientPort });
    const puts = Math.floor(SEGMENT_BYTES / LARGE_VALUE_BYTES) - 1;
    for (let i = 0; i < puts; i++) assert.ok(await putLarge(client, book));
    const ended = endOf(member);
    await using tracer = await SystemCallFaults.attach(member.pid!, plan);
    let acknowledged = 0;
    while (member.pid !== null && acknowledged < 20) {
      if (!(await putLarge(client, book))) break;
      acknowledged++;
    }
    assert.deepEqual((await ended).exit, { code: 1, signal: null });
    assert.equal(tracer.faults().length, 1);
    const reason = String(fatalLine(member.output).error);
    assert.match(reason, /member\/wal/);
    assert.match(reason, plan.effect.includes("EIO") ? /EIO/ : /ENOSPC/);
    client.close();
    await member.start();
    await check(member, book);
    // The WAL resumes at its previous position and crosses the segment boundary.
    using again = await RawClient.connect({ port: member.clientPort });
    for (let i = 0; i < 5; i++) assert.ok(await putLarge(again, book));
    again.close();
    await member.kill();
    await member.start();
    await check(member, book);
  });
}

const snapshotFaults: readonly FaultPlan[] = [
  { calls: "rename", effect: "error=ENOSPC:when=1" },
  { calls: "fsync", effect: "error=EIO:when=1" },
];

test("a failed snapshot save stops the member without losing data", { skip }, async (t) => {
  t.diagnostic(`seed ${SEED}`);
  const book = books();
  await using member = await MemberProcess.start({
    command: command!,
    flags: ["--snapshot-count", "50", "--snapshot-catchup-entries", "10"],
  });
  for (const plan of snapshotFaults) {
    if (member.pid === null) await member.start();
    const ended = endOf(member);
    // Connect first. After a restart, the failed snapshot is still due, and needs no further write.
    const load = await RecordedLoad.start({
      port: member.clientPort,
      ledger: book.ledger,
      random: book.random,
      writers: 4,
    });
    await using tracer = await SystemCallFaults.attach(member.pid!, plan);
    assert.deepEqual((await ended).exit, { code: 1, signal: null });
    await load.stop();
    assert.equal(tracer.faults().length, 1);
    assert.match(String(fatalLine(member.output).error), /member\/snap.*(EIO|ENOSPC)/);
    await member.start();
    await check(member, book);
  }
});

const COPY = "member/snap/kvorum.mdb.1.tmp";

test("a failed defragmentation names its cause, and the member keeps serving", {
  skip,
}, async (t) => {
  t.diagnostic(`seed ${SEED}`);
  const plans: readonly FaultPlan[] = [
    { calls: "write,pwrite64,pwritev", effect: "error=ENOSPC:when=1", paths: [COPY] },
    { calls: "fdatasync,fsync", effect: "error=EIO:when=1", paths: [COPY] },
    { calls: "openat", effect: "error=EMFILE:when=1", paths: [COPY] },
    { calls: "rename", effect: "error=EIO:when=1", paths: [COPY] },
  ];
  for (const plan of plans) {
    const book = books();
    await using member = await MemberProcess.start({ command: command! });
    const load = await RecordedLoad.start({
      port: member.clientPort,
      ledger: book.ledger,
      random: book.random,
      writers: 2,
    });
    await load.acknowledged(60);
    using client = await RawClient.connect({ port: member.clientPort });
    {
      const paths = plan.paths!.map((path) => join(member.dataDirectory, path));
      await using tracer = await SystemCallFaults.attach(member.pid!, { ...plan, paths });
      const rejected = await defragment(client);
      const expected = plan.effect.includes("ENOSPC")
        ? /^8,etcdserver: mvcc: database space exceeded$/
        : /^2,etcdserver: defragmentation failed: cannot .*(i\/o error|input\/output error|too many open files)/i;
      assert.match(rejected.join(), expected, plan.calls);
      assert.equal(tracer.faults().length, 1);
    }
    const soFar = load.acknowledgements.length;
    await load.acknowledged(soFar + 40);
    assert.deepEqual(await defragment(client), [0, ""]);
    await load.acknowledged(soFar + 80);
    await load.stop();
    assert.deepEqual(load.errors, []);
    client.close();
    await member.kill();
    await member.start();
    await check(member, book);
  }
});

test("the member exits if the rename of a defragmented file may not be durable", {
  skip,
}, async (t) => {
  t.diagnostic(`seed ${SEED}`);
  const book = books();
  await using member = await MemberProcess.start({ command: command! });
  const load = await RecordedLoad.start({
    port: member.clientPort,
    ledger: book.ledger,
    random: book.random,
    writers: 2,
  });
  await load.acknowledged(60);
  using client = await RawClient.connect({ port: member.clientPort });
  const ended = endOf(member);
  await using tracer = await SystemCallFaults.attach(member.pid!, {
    calls: "fsync",
    effect: "error=EIO:when=1",
    paths: [join(member.dataDirectory, "member/snap")],
  });
  const [status] = await defragment(client);
  assert.notEqual(status, 0);
  assert.deepEqual((await ended).exit, { code: 1, signal: null });
  await load.stop();
  assert.equal(tracer.faults().length, 1);
  assert.match(String(fatalLine(member.output).error), /sync the directory .*member\/snap: EIO/);
  client.close();
  await member.start();
  await check(member, book);
});

async function defragment(client: RawClient): Promise<[status: number, message: string]> {
  const { path } = etcdMethod("Maintenance/Defragment");
  const { status, message } = await client.call(path, new Uint8Array(), {
    timeoutMs: HANG_LIMIT_MS,
  });
  return [status, message];
}

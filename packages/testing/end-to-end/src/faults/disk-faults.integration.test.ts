/**
 * Tests guarantee P11 on a real process. If a write or a sync fails, nothing in the failed batch is
 * acknowledged, the process logs the file and the cause and exits, and all acknowledged writes are
 * present after a restart. The drill also checks that it exits within a second.
 * See docs/spec/reliability.md 1, 4 and 6.
 */

import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { SeededRandom } from "@kvorum/base";
import type { etcdserverpb } from "@kvorum/proto";
import {
  drillLimitMs,
  type ExitState,
  type FaultPlan,
  kvorumServer,
  MemberProcess,
  RawClient,
  StartError,
  StartFaults,
  SystemCallFaults,
  skipWithout,
} from "@kvorum/testkit";
import { Ledger } from "../durability/ledger.ts";
import { type CompactionBook, checkMember } from "../durability/member-check.ts";
import { endOf, fatalLine } from "./process-exit.ts";
import { RecordedLoad } from "./recorded-load.ts";

const SEED = 20_261_120;
const END_LIMIT_MS = 1_000;

const command = kvorumServer();
const skip = command === null ? "packages/commands/etcd is not built" : skipWithout("strace");

const log = "member/wal/0000000000000000-0000000000000000.wal";
const store = "member/snap/kvorum.mdb";
/** The system calls that LMDB uses to write pages. */
const STORE_WRITES = "pwrite64,pwritev,writev";
const causes = { EIO: /EIO|Input\/output error/, ENOSPC: /no space left on device/i };

interface Fault {
  readonly file: string;
  readonly calls: string;
  readonly error: keyof typeof causes;
  /** The value of strace's `when=` option. */
  readonly when: string;
  readonly writers: number;
}

const faults: readonly Fault[] = [
  { file: log, calls: "fdatasync", error: "EIO", when: "1", writers: 8 },
  { file: log, calls: "fdatasync", error: "EIO", when: "1", writers: 1 },
  { file: log, calls: "fdatasync", error: "ENOSPC", when: "3+", writers: 8 },
  { file: log, calls: "pwrite64", error: "EIO", when: "1", writers: 8 },
  { file: log, calls: "pwrite64", error: "ENOSPC", when: "2+", writers: 1 },
  { file: store, calls: "fdatasync", error: "EIO", when: "1", writers: 8 },
  { file: store, calls: "fdatasync", error: "ENOSPC", when: "2+", writers: 8 },
  { file: store, calls: STORE_WRITES, error: "EIO", when: "1", writers: 8 },
  { file: store, calls: STORE_WRITES, error: "ENOSPC", when: "1+", writers: 8 },
];

test("a failed write or sync stops the member and loses no acknowledged writes", {
  skip,
}, async (t) => {
  t.diagnostic(`seed ${SEED}`);
  const random = new SeededRandom(SEED);
  const ledger = new Ledger();
  const compaction: CompactionBook = { acknowledged: -1, unknown: new Set() };
  await using member = await MemberProcess.start({
    command: command!,
    flags: ["--snapshot-count", "300"],
  });
  for (const fault of faults) {
    const name = `${fault.calls} of ${fault.file} gives ${fault.error}, ${fault.writers} writers`;
    await t.test(name, async () => {
      if (member.pid === null) await member.start();
      const load = await RecordedLoad.start({
        port: member.clientPort,
        ledger,
        random,
        writers: fault.writers,
      });
      await load.acknowledged(60);
      const { exit, endedMs, failedMs } = await strike(member, fault);
      await load.stop();

      const tookMs = endedMs - failedMs;
      assert.ok(tookMs <= drillLimitMs(END_LIMIT_MS), `the process went on for ${tookMs} ms`);
      const path = join(member.dataDirectory, fault.file);
      assert.deepEqual(exit, { code: 1, signal: null }, member.output.slice(-2000));
      assertReported(member.output, path, causes[fault.error]);

      await member.start();
      using client = await RawClient.connect({ port: member.clientPort });
      await checkMember(client, { ledger, compaction, leases: [], random });
    });
  }
  // The checks are only meaningful if the ledger recorded enough writes.
  assert.ok(ledger.acknowledgedCount() >= 60 * faults.length);
});

for (const calls of ["fdatasync", "pwrite64"]) {
  for (const writers of [1, 8]) {
    test(`none of ${writers} writes is acknowledged after a failed ${calls} of the WAL`, {
      skip,
    }, async () => {
      // A store commit writes the commit index to the WAL, and would get the fault before a client.
      const flags = ["--backend-batch-interval=1h"];
      await using member = await MemberProcess.start({ command: command!, flags });
      using client = await RawClient.connect({ port: member.clientPort });
      const ended = endOf(member);
      await using tracer = await SystemCallFaults.attach(member.pid!, {
        calls,
        effect: "error=EIO:when=1",
        paths: [join(member.dataDirectory, log)],
      });
      // Every write follows the injection, so the first batch fails, and no later one may succeed.
      const write = async () => {
        while (client.connection.isOpen) {
          await assert.rejects(client.invoke("KV/Put", { key: Buffer.from("a") }), /status/);
        }
      };
      await Promise.all(Array.from({ length: writers }, write));
      assert.deepEqual((await ended).exit, { code: 1, signal: null });
      assert.ok(tracer.faults().length > 0, "no fault was injected");
    });
  }
}

const startFaults: readonly FaultPlan[] = [
  { calls: "fdatasync", effect: "error=EIO:when=1" },
  { calls: "fdatasync", effect: "error=EIO:when=2" },
  { calls: "fsync", effect: "error=EIO:when=1" },
  { calls: "pwrite64", effect: "error=ENOSPC:when=1" },
  { calls: "mkdir", effect: "error=ENOSPC:when=1" },
  { calls: "rename", effect: "error=EIO:when=1" },
];

for (const plan of startFaults) {
  const name = `${plan.calls}:${plan.effect} ends a first start with a reason; the next goes well`;
  test(name, { skip }, async () => {
    using faults = new StartFaults(command!);
    await using member = await MemberProcess.prepare({ command: faults.command });
    faults.set(plan);
    await rejected(member, plan);
    // Once the fault is cleared, startup must begin from scratch, regardless of what the failed
    // startup left behind.
    faults.set(null);
    await member.start();
    using client = await RawClient.connect({ port: member.clientPort });
    const reply = await client.invoke<etcdserverpb.PutResponse>("KV/Put", {
      key: Buffer.from("a"),
    });
    assert.equal(reply.header?.revision, 2);
  });
}

test("a data directory from an interrupted bootstrap cannot be used by a different member", {
  skip,
}, async () => {
  using faults = new StartFaults(command!);
  await using member = await MemberProcess.prepare({ command: faults.command });
  const plan = { calls: "fdatasync", effect: "error=EIO:when=2" };
  faults.set(plan);
  await rejected(member, plan);
  await using other = await MemberProcess.prepare({
    command: command!,
    flags: ["--data-dir", member.dataDirectory],
  });
  await assert.rejects(other.start(), (error: unknown) => {
    assert.ok(error instanceof StartError);
    assert.deepEqual(error.exit, { code: 1, signal: null }, error.output);
    assert.match(
      String(fatalLine(error.output).error),
      /cannot bootstrap member [0-9a-f]+, per the flags, on an empty WAL that was created for/,
    );
    return true;
  });
});

const restartFaults: readonly FaultPlan[] = [
  { calls: "pread64", effect: "error=EIO:when=1", paths: [log] },
  { calls: "fdatasync", effect: "error=EIO:when=1" },
  // Fail every write, because the member tolerates a single failure. It does so because it must be
  // able to start on a full disk, so that keys can be deleted.
  { calls: "pwrite64", effect: "error=ENOSPC:when=1+" },
  { calls: "rename", effect: "error=EIO:when=1" },
];

test("a fault during a restart stops the member with a logged cause and loses no data", {
  skip,
}, async (t) => {
  t.diagnostic(`seed ${SEED}`);
  const random = new SeededRandom(SEED);
  const ledger = new Ledger();
  const compaction: CompactionBook = { acknowledged: -1, unknown: new Set() };
  using faults = new StartFaults(command!);
  await using member = await MemberProcess.start({
    command: faults.command,
    flags: ["--snapshot-count", "50"],
  });
  for (const plan of restartFaults) {
    const load = await RecordedLoad.start({
      port: member.clientPort,
      ledger,
      random,
      writers: 4,
    });
    await load.acknowledged(80);
    await member.kill();
    await load.stop();
    const paths = (plan.paths ?? []).map((path) => join(member.dataDirectory, path));
    faults.set({ ...plan, paths });
    await rejected(member, plan);
    faults.set(null);
    await member.start();
    using client = await RawClient.connect({ port: member.clientPort });
    await checkMember(client, { ledger, compaction, leases: [], random });
  }
});

/** Asserts that startup fails with exit code 1 and a log line that names the file and the cause. */
async function rejected(member: MemberProcess, { calls, effect }: FaultPlan): Promise<void> {
  await assert.rejects(member.start(), (error: unknown) => {
    const what = `${calls}:${effect}`;
    assert.ok(error instanceof StartError, `${what}: ${String(error)}`);
    assert.deepEqual(error.exit, { code: 1, signal: null }, `${what}\n${error.output}`);
    const reason = String(fatalLine(error.output).error);
    assert.match(reason, effect.includes("EIO") ? causes.EIO : causes.ENOSPC, what);
    assert.ok(reason.includes(member.dataDirectory), `the log names no file: ${reason}`);
    return true;
  });
}

/** Injects the fault under load and waits for the process to exit. */
async function strike(
  member: MemberProcess,
  { file, calls, error, when }: Fault,
): Promise<{ exit: ExitState; endedMs: number; failedMs: number }> {
  const ended = endOf(member);
  await using tracer = await SystemCallFaults.attach(member.pid!, {
    calls,
    effect: `error=${error}:when=${when}`,
    paths: [join(member.dataDirectory, file)],
  });
  const { exit, endedMs } = await ended;
  const [injected] = tracer.faults();
  assert.ok(injected !== undefined, "no fault was injected");
  assert.match(injected.text, new RegExp(`= -1 ${error}`));
  return { exit, endedMs, failedMs: injected.atMs };
}

function assertReported(output: string, path: string, cause: RegExp): void {
  const error = String(fatalLine(output).error);
  assert.ok(error.includes(path), `the log names no file: ${error}`);
  assert.match(error, cause);
}

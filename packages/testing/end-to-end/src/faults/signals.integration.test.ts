/**
 * Tests SIGTERM and SIGINT under load. The member shuts down gracefully and then terminates with
 * the same signal. Acknowledged writes survive, and a second signal has no effect. See
 * docs/spec/etcd-command.md 8.2 and 8.3.
 */

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { join } from "node:path";
import { test } from "node:test";
import { SeededRandom } from "@kvorum/base";
import {
  type ExitState,
  freePorts,
  HANG_LIMIT_MS,
  kvorumServer,
  MemberProcess,
  RawClient,
  SystemCallFaults,
  skipWithout,
  TemporaryDirectory,
} from "@kvorum/testkit";
import { Ledger } from "../durability/ledger.ts";
import { type CompactionBook, checkMember } from "../durability/member-check.ts";
import { endOf } from "./process-exit.ts";
import { RecordedLoad } from "./recorded-load.ts";

const SEED = 90_125;
/** The highest value that the flag accepts. */
const ELECTION_TIMEOUT_MS = 50_000;
/** A shutdown aborts the requests that are still open after this time. It must not need to. */
const GRACE_MS = 5_000 + 2 * ELECTION_TIMEOUT_MS;

const command = kvorumServer();
const skip = command === null ? "packages/commands/etcd is not built" : false;

type Signal = "SIGTERM" | "SIGINT";

interface Stop {
  readonly name: string;
  /**
   * The signals to send. The first triggers the shutdown, and the others are sent during the
   * shutdown.
   */
  readonly signals: readonly [Signal, ...Signal[]];
  readonly watches: boolean;
}

const stops: readonly Stop[] = [
  { name: "SIGTERM", signals: ["SIGTERM"], watches: false },
  { name: "SIGINT", signals: ["SIGINT"], watches: false },
  {
    name: "SIGTERM, then more",
    signals: ["SIGTERM", "SIGTERM", "SIGINT", "SIGTERM"],
    watches: false,
  },
  {
    name: "SIGINT with an open watch, then more",
    signals: ["SIGINT", "SIGINT", "SIGTERM"],
    watches: true,
  },
];

test("a signal under load loses no data, and the member terminates with that signal", {
  skip,
}, async (t) => {
  t.diagnostic(`seed ${SEED}`);
  const random = new SeededRandom(SEED);
  const ledger = new Ledger();
  const compaction: CompactionBook = { acknowledged: -1, unknown: new Set() };
  const flags = [`--election-timeout=${ELECTION_TIMEOUT_MS}`];
  await using member = await MemberProcess.start({ command: command!, flags });
  for (const { name, signals, watches } of stops) {
    await t.test(name, async () => {
      if (member.pid === null) await member.start();
      const load = await RecordedLoad.start({
        port: member.clientPort,
        ledger,
        random,
        watches,
        writers: 8,
      });
      await load.acknowledged(100);
      const exit = await signal(member, signals);
      await load.stop();
      assert.deepEqual(exit, { code: null, signal: signals[0] }, member.output.slice(-2000));
      const messages = logMessages(member.output);
      assert.deepEqual(
        messages.filter((message) => message === "received signal; shutting down").length,
        1,
      );
      assert.ok(messages.includes("closed etcd server"));

      await member.start();
      using client = await RawClient.connect({ port: member.clientPort });
      await checkMember(client, { ledger, compaction, leases: [], random });
    });
  }
});

test("shutdown waits for writes with a slow fsync", {
  skip: skip || skipWithout("strace"),
}, async (t) => {
  t.diagnostic(`seed ${SEED}`);
  const random = new SeededRandom(SEED);
  const ledger = new Ledger();
  const compaction: CompactionBook = { acknowledged: -1, unknown: new Set() };
  await using member = await MemberProcess.start({ command: command! });
  const tracer = await SystemCallFaults.attach(member.pid!, {
    calls: "fdatasync",
    effect: "delay_exit=300000",
    paths: [join(member.dataDirectory, "member/wal/0000000000000000-0000000000000000.wal")],
  });
  const load = await RecordedLoad.start({
    port: member.clientPort,
    ledger,
    random,
    watches: false,
    writers: 4,
  });
  await load.acknowledged(10);
  const exit = await signal(member, ["SIGTERM"]);
  await load.stop();
  await tracer.detach();
  assert.deepEqual(exit, { code: null, signal: "SIGTERM" }, member.output.slice(-2000));
  await member.start();
  using client = await RawClient.connect({ port: member.clientPort });
  await checkMember(client, { ledger, compaction, leases: [], random });
});

test("a shell sees exit codes 143 and 130", { skip }, async () => {
  for (const [name, code] of [
    ["TERM", 143],
    ["INT", 130],
  ] as const) {
    using directory = TemporaryDirectory.create({ name: "shell" });
    const [clientPort, peerPort] = await freePorts(2);
    // The shell waits until the member is ready, signals it, and exits with its status.
    const script = `
      "$@" >"$0/log" 2>&1 &
      member=$!
      until grep -q "ready to serve client requests" "$0/log"; do
        kill -0 $member || exit 99
        sleep 0.02
      done
      kill -${name} $member
      wait $member`;
    const shell = spawn(
      "sh",
      [
        "-c",
        script,
        directory.path,
        ...command!.argv,
        "--data-dir",
        join(directory.path, "data"),
        "--listen-client-urls",
        `http://127.0.0.1:${clientPort}`,
        "--advertise-client-urls",
        `http://127.0.0.1:${clientPort}`,
        "--listen-peer-urls",
        `http://127.0.0.1:${peerPort}`,
      ],
      { stdio: "ignore" },
    );
    const seen = await new Promise((resolve) => shell.once("exit", resolve));
    assert.equal(seen, code);
  }
});

test("SIGHUP stops a member, except under nohup", { skip }, async () => {
  for (const launcher of [[], ["nohup"]]) {
    const [program, ...args] = [...launcher, ...command!.argv];
    await using member = await MemberProcess.start({
      command: { ...command!, argv: [program!, ...args] },
    });
    const ended = endOf(member, HANG_LIMIT_MS);
    process.kill(member.pid!, "SIGHUP");
    if (launcher.length > 0) {
      using client = await RawClient.connect({ port: member.clientPort });
      await client.invoke("KV/Put", { key: Buffer.from("still") });
      process.kill(member.pid!, "SIGTERM");
    }
    const name = launcher.length > 0 ? "SIGTERM" : "SIGHUP";
    assert.deepEqual((await ended).exit, { code: null, signal: name });
  }
});

/** Sends the signals. Rejects if the member is still running shortly before `GRACE_MS`. */
async function signal(member: MemberProcess, signals: readonly Signal[]): Promise<ExitState> {
  const ended = endOf(member, GRACE_MS - 5_000);
  const pid = member.pid!;
  const [first, ...rest] = signals;
  process.kill(pid, first!);
  // If two signals are pending, the kernel delivers the lower-numbered one first.
  const seenBefore = member.output.length;
  while (
    rest.length > 0 &&
    member.pid === pid &&
    !member.output.slice(seenBefore).includes("received signal")
  ) {
    await nextTurn();
  }
  for (const name of rest) {
    if (member.pid === pid) process.kill(pid, name);
    await nextTurn();
  }
  return (await ended).exit;
}

function nextTurn(): Promise<void> {
  return new Promise((resolve) => {
    setImmediate(resolve);
  });
}

function logMessages(output: string): string[] {
  const messages: string[] = [];
  for (const line of output.split("\n")) {
    if (line.startsWith("{")) messages.push((JSON.parse(line) as { msg: string }).msg);
  }
  return messages;
}

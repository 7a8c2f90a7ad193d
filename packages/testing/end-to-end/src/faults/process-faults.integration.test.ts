/**
 * Process-level faults, as opposed to disk faults: file descriptor exhaustion, too many clients,
 * and uncaught errors.
 */

import assert from "node:assert/strict";
import { test } from "node:test";
import {
  kvorumServer,
  MemberProcess,
  RawClient,
  SystemCallFaults,
  skipWithout,
} from "@kvorum/testkit";
import { Attacker } from "./attacker.ts";
import { jumpClock, withJumpingClock } from "./clock-jumps.ts";
import { HonestClient } from "./honest-client.ts";
import { endOf, fatalLine } from "./process-exit.ts";

const command = kvorumServer();
const skip = command === null ? "packages/commands/etcd is not built" : false;

test("while accept() fails, a member serves existing clients, and later accepts again", {
  skip: skip || skipWithout("strace"),
}, async () => {
  await using member = await MemberProcess.start({ command: command! });
  await using honest = await HonestClient.start(member.clientPort);
  await honest.verify();
  {
    await using tracer = await SystemCallFaults.attach(member.pid!, {
      calls: "accept4",
      effect: "error=EMFILE:when=1..30",
    });
    const connections: Attacker[] = [];
    while (tracer.faults().length < 30 && connections.length < 200) {
      connections.push(await Attacker.connect(member.clientPort));
      await honest.verify(1);
    }
    assert.equal(tracer.faults().length, 30);
    for (const connection of connections) connection.destroy();
  }
  using late = await RawClient.connect({ port: member.clientPort });
  await late.invoke("KV/Put", { key: Buffer.from("late") });
  await honest.verify();
  assert.notEqual(member.pid, null);
});

for (const threadsCount of process.platform === "linux" ? [0, 2] : [0]) {
  test(`connections over the descriptor limit are closed, and existing ones are served, with ${threadsCount} I/O threads`, {
    skip,
  }, async () => {
    // The member reserves 150 of these file descriptors for files and peer connections, and 6 for each thread.
    const reserved = 150 + 6 * threadsCount;
    const limit = reserved + 80;
    await using member = await MemberProcess.start({
      flags: [`--io-threads=${threadsCount}`],
      command: {
        ...command!,
        argv: ["sh", "-c", `ulimit -n ${limit}; exec "$0" "$@"`, ...command!.argv],
      },
    });
    await using honest = await HonestClient.start(member.clientPort);
    await honest.verify();
    const crowd: Attacker[] = [];
    for (let i = 0; i < 300; i++) crowd.push(await Attacker.connect(member.clientPort));
    await honest.verify();
    await crowd.at(-1)!.closed();
    const open = crowd.filter(({ isClosed }) => !isClosed).length;
    assert.ok(open < limit - reserved, `${open} connections beside the honest one`);
    assert.ok(open > 50, `only ${open} connections were taken`);
    for (const attacker of crowd) attacker.destroy();
    await honest.verify();
    using late = await RawClient.connect({ port: member.clientPort });
    await late.invoke("KV/Put", { key: Buffer.from("late") });
  });
}

test("wall-clock jumps of several hours do not affect clients, leases or watches", {
  skip,
}, async () => {
  await using member = await MemberProcess.start({ command: withJumpingClock(command!) });
  await using honest = await HonestClient.start(member.clientPort);
  using client = await RawClient.connect({ port: member.clientPort });
  await client.invoke("Lease/LeaseGrant", { ID: 7n, TTL: 3600 });
  for (let jumps = 0; jumps < 3; jumps++) {
    jumpClock(member.pid!);
    await honest.verify();
    const lease = await client.invoke<{ TTL: number | bigint }>("Lease/LeaseTimeToLive", {
      ID: 7n,
    });
    assert.ok(Number(lease.TTL) > 3000, `${lease.TTL} s are left of an hour`);
  }
});

for (const [kind, action] of [
  ["an error", "throw new Error('planted')"],
  ["a rejection", "Promise.reject(new Error('planted'))"],
]) {
  test(`${kind} that is not handled makes the member log it and exit with code 2`, {
    skip,
  }, async () => {
    const code = encodeURIComponent(`process.on("SIGUSR2",()=>{${action}})`);
    const preload = `NODE_OPTIONS=--import=data:text/javascript,${code}`;
    await using member = await MemberProcess.start({
      command: { ...command!, argv: ["/usr/bin/env", preload, ...command!.argv] },
    });
    const ended = endOf(member);
    process.kill(member.pid!, "SIGUSR2");
    assert.deepEqual((await ended).exit, { code: 2, signal: null });
    const { msg, error } = fatalLine(member.output);
    assert.deepEqual([msg, error], ["uncaught error", "planted"]);
    assert.doesNotMatch(member.output, /^\s+at /m);
    await member.start();
  });
}

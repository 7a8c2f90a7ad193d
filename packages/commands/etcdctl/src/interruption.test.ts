import assert from "node:assert/strict";
import { test } from "node:test";
import { ScriptedTerminal } from "@kvorum/command-kit/testing";
import { etcdserverpb as pb } from "@kvorum/proto";
import { run } from "./run.ts";
import { ScriptedMember } from "./testing/scripted-member.ts";

test("lock and elect exit on an interrupt while the cluster is unresponsive", async () => {
  for (const words of [
    ["lock", "l"],
    ["elect", "e", "me"],
  ]) {
    const terminal = new ScriptedTerminal();
    await using member = await ScriptedMember.start({
      "/etcdserverpb.Lease/LeaseGrant": () => void terminal.interrupt(),
    });
    const flags = [`--endpoints=${member.endpoint}`, "--dial-timeout=0"];
    assert.equal(await run([...words, ...flags], terminal), 1);
    assert.ok(terminal.stderr.endsWith("Error: context canceled\n"), terminal.stderr);
  }
});

test("a second interrupt terminates a check that is waiting for its writes", async () => {
  const terminal = new ScriptedTerminal();
  const interrupts: boolean[] = [];
  await using member = await ScriptedMember.start({
    "/etcdserverpb.KV/Range": (call) => call.respond(pb.encodeRangeResponse({})),
    "/etcdserverpb.KV/Put": (call) => {
      if (interrupts.length === 0) interrupts.push(terminal.interrupt(), terminal.interrupt());
      call.respond(pb.encodePutResponse({}));
    },
    "/etcdserverpb.KV/DeleteRange": (call) => call.respond(pb.encodeDeleteRangeResponse({})),
  });
  const flags = [`--endpoints=${member.endpoint}`, "--dial-timeout=0", "--command-timeout=60s"];
  await run(["check", "perf", ...flags], terminal);
  assert.deepEqual(interrupts, [true, false]);
});

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { getPriority } from "node:os";
import { test } from "node:test";
import { isSetPriorityUnsafe } from "@kvorum/base/host";
import { kvorumServer, MemberProcess, skipWithout } from "@kvorum/testkit";

/** The arguments of `nice` that start a command at `niceness`. */
const adjustmentTo = (niceness: number) => ["-n", String(niceness - getPriority())];

const skip =
  skipWithout("nice") ||
  (isSetPriorityUnsafe() && "a system call filter is active") ||
  (String(spawnSync("nice", [...adjustmentTo(-10), "nice"]).stdout).trim() !== "-10" &&
    "raising the priority is not permitted here");

for (const [inherited, expected] of [
  [0, -10],
  [1, 1],
] as const) {
  test(`a member that starts at niceness ${inherited} runs at ${expected}`, { skip }, async () => {
    const server = kvorumServer()!;
    await using member = await MemberProcess.start({
      command: { ...server, argv: ["nice", ...adjustmentTo(inherited), ...server.argv] },
    });
    assert.equal(getPriority(member.pid!), expected);
  });
}

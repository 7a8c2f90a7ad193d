import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { kvorumServer, MemberProcess } from "@kvorum/testkit";
import { runKvorum } from "@kvorum/testkit/features";

test("doctor reports a Go etcd database next to the store, which startup rejects", async () => {
  await using member = await MemberProcess.start({ command: kvorumServer()! });
  await member.stop();
  writeFileSync(join(member.dataDirectory, "member/snap/db"), Buffer.alloc(16_384, 1));
  const { exit, stdout } = await runKvorum(["doctor", "--data-dir", member.dataDirectory]);
  assert.match(stdout, /CRITICAL: .* holds both a Kvorum store and a Go etcd database/);
  assert.equal(exit, 2);
});

import assert from "node:assert/strict";
import { test } from "node:test";
import { until } from "@kvorum/base/testing";
import { kvorumServer, MemberProcess } from "@kvorum/testkit";

test("a member exits if --join names another cluster, but not if it cannot check that", async () => {
  const command = kvorumServer()!;
  await using cluster = await MemberProcess.start({ command });
  await using stray = await MemberProcess.start({ command });
  await stray.stop();
  const join = `--join=${stray.clientUrl},${cluster.clientUrl}`;
  stray.flags = [join];
  await assert.rejects(stray.start());
  assert.match(stray.output, /"fatal".*belongs to another cluster.*move its data aside/);

  stray.flags = [join, "--join-user=root", `--join-password-file=${stray.dataDirectory}/missing`];
  await stray.start();
  await until(() => stray.output.includes("could not check the cluster at a --join URL"));
  assert.ok((await fetch(`${stray.clientUrl}/health`)).ok);
});

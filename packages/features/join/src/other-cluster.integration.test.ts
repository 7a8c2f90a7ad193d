import assert from "node:assert/strict";
import { test } from "node:test";
import { until } from "@kvorum/base/testing";
import { kvorumServer, MemberProcess } from "@kvorum/testkit";

test("a member with the data of another cluster logs that it ignores --join, and keeps running", async () => {
  const command = kvorumServer()!;
  await using cluster = await MemberProcess.start({ command });
  await using stray = await MemberProcess.start({ command });
  const restart = async (flags: readonly string[], message: string) => {
    await stray.stop();
    stray.flags = flags;
    await stray.start();
    await until(() => stray.output.includes(message));
    assert.ok((await fetch(`${stray.clientUrl}/health`)).ok);
  };
  const join = `--join=${stray.clientUrl},${cluster.clientUrl}`;
  await restart([join], "--join is ignored");
  const errors = stray.output.split("\n").filter((line) => line.includes("--join is ignored"));
  assert.deepEqual(
    errors.map((line) => JSON.parse(line)).map(({ level, url }) => [level, url]),
    [["error", cluster.clientUrl]],
  );
  assert.match(errors[0]!, /move its data aside/);

  const retired = ["--join-user=root", `--join-password-file=${stray.dataDirectory}/missing`];
  await restart([join, ...retired], "could not check the cluster at a --join URL");
});

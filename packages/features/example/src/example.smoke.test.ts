import assert from "node:assert/strict";
import { test } from "node:test";
import { until } from "@kvorum/testkit";
import { decide, startTestMember } from "@kvorum/testkit/features";

test("the example extension counts requests and changes", async (t) => {
  const { etcd, url } = await startTestMember(t, { flags: ["--example-watch-prefix=app/"] });
  const stats = async () =>
    (await (await fetch(`${url}/example/stats`)).json()) as {
      requests: Record<string, number>;
      changes: number;
    };
  let puts = 0;
  // The watch starts in the background, so the first puts may precede it.
  await until(async () => {
    await etcd.put("app/a", String(++puts));
    return (await stats()).changes > 0;
  });
  assert.equal((await stats()).requests["grpc"], puts);
});

test("the example extension is off by default", async (t) => {
  const { url } = await startTestMember(t);
  assert.equal((await fetch(`${url}/example/stats`)).status, 404);
});

test("--help omits the example's flag", () => {
  const help = decide({ flags: ["--help"] }).output.join("");
  assert.match(help, /--enable-catalog/);
  assert.doesNotMatch(help, /example-watch-prefix|Example extension/);
});

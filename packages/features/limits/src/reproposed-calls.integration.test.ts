import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { until } from "@kvorum/base/testing";
import { Etcd } from "@kvorum/library";
import { TemporaryDirectory } from "@kvorum/testkit";
import { enableAuth } from "@kvorum/testkit/features";
import { startLimitedMember } from "./testing/limited-member.ts";

const PUTS = 20;
const LIMITS = `mode: warn
prefixes: [{prefix: a/, max-keys: ${PUTS}}]
callers: [{user: root, writes-per-second: 0.001}]`;

test("quotas, rate limits and the audit log count a call once if it is proposed again", async (t) => {
  const directory = TemporaryDirectory.create({ name: "reproposed" });
  const path = join(directory.path, "audit.log");
  // With Consul's API, each new role would also write a key.
  const flags = [`--audit-log-path=${path}`, "--listen-consul-urls="];
  const { etcd, url, http } = await startLimitedMember(t, LIMITS, flags);
  t.after(() => directory.remove());
  await enableAuth(etcd);
  using root = new Etcd({ endpoints: url, user: "root", password: "pw" });
  await root.get("a/0");
  for (let i = 0; i < PUTS; i++) {
    // Both requests arrive together, so the new role outdates the put's auth revision.
    await Promise.all([
      root.raw.auth.roleAdd({ name: `role${i}` }),
      root.raw.kv.put({ key: Buffer.from(`a/${i}`) }),
    ]);
  }
  await root.put("a/excess", "");

  const metrics = await http("GET", "/metrics");
  const exceeded = (limit: string) =>
    Number(RegExp(`exceeded_total.(?=.*"${limit}").*"allowed".* (\\d+)`).exec(metrics)?.[1]);
  // Only the last put exceeds the quota, and only the first is within the rate.
  assert.deepEqual([exceeded("max-keys"), exceeded("writes-per-second")], [1, PUTS]);

  await until(() => /a\/excess.*\n/.test(readFileSync(path, "utf8")));
  const puts = readFileSync(path, "utf8")
    .split("\n")
    .filter((line) => line.includes('"method":"Put"'))
    .map((line) => JSON.parse(line) as { code: string; index: number; revision: number });
  assert.deepEqual(
    puts.map(({ code, revision }) => [code, revision]),
    Array.from({ length: PUTS + 1 }, (_, i) => ["OK", 2 + i]),
  );
  assert.ok(
    puts.some(({ index }, i) => puts[i + 1]?.index === index + 3),
    "a role and a rejected entry separate two puts in the log",
  );
});

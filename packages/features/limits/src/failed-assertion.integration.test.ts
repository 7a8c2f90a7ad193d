import assert from "node:assert/strict";
import { test } from "node:test";
import { until } from "@kvorum/base/testing";
import { PrefixCounters } from "./quotas/prefix-counters.ts";
import { startLimitedMember } from "./testing/limited-member.ts";

const RULES = "prefixes:\n  - { prefix: a/, max-keys: 10 }\n";

test("after a failed assertion, quotas reject growth and the member keeps serving", async (t) => {
  const { etcd, http, output, rewrite } = await startLimitedMember(t, `mode: enforce\n${RULES}`);
  assert.match(await http("GET", "/metrics"), /^kvorum_extension_stopped\{extension="limits"} 0$/m);
  t.mock.method(PrefixCounters.prototype, "resized", () => {}, { times: 2 });
  await etcd.put("a/1", "x");
  await etcd.put("a/2", "x");
  await etcd.delete("a/1");

  await until(() => output.join("").includes("extension stopped after a failed assertion"));
  assert.match(await http("GET", "/metrics"), /^kvorum_extension_stopped\{extension="limits"} 1$/m);
  assert.match(await http("GET", "/api/v1/callers"), /^503 .*failed assertion/);
  assert.match(await http("GET", "/readyz"), /^200/);
  await assert.rejects(etcd.put("a/3", "x"), /max-keys for prefix "a\/" cannot be checked/);
  await etcd.put("a/2", "y");
  await etcd.delete("a/2");
  await etcd.put("b", "x");

  rewrite(`mode: warn\n${RULES}`);
  await until(() => output.join("").includes("reloaded the limits"));
  await etcd.put("a/3", "x");
});

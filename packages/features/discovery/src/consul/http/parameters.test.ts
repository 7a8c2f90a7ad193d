import assert from "node:assert/strict";
import { test } from "node:test";
import { queryOf } from "./parameters.ts";
import { EMPTY_REPLY, type Route } from "./route.ts";

function used(line: string): string {
  const [method, path, query] = line.split(/[ ?]/) as [Route["method"], string, string];
  return String(
    queryOf({ method, path, parameters: ["separator"], handle: () => EMPTY_REPLY }, query),
  );
}

test("a read drops the parameters that Consul ignores, and resolves aliases", () => {
  for (const [line, expected] of [
    ["health/service/?recurse&index=0&peer=&ns=default&sg", "index=0"],
    ["kv/?release=1&filter=x&peer=x&hash=1", ""],
    ["kv/?seperator=a", "separator=a"],
    ["kv/?seperator=a&separator=", "separator="],
    ["kv/?dc=a&datacenter=b", "dc=b"],
    ["kv/?stale&max_stale=1s", ""],
    ["kv/?stale&max_stale=0s", "stale="],
    ["agent/self?dc=a&ns=a&stale&consistent", "consistent="],
  ])
    assert.equal(used(`GET ${line}`), expected, line);
});

test("a parameter is rejected in a write, or if Consul would act on it", () => {
  for (const line of [
    "PUT kv/?cass",
    "DELETE kv/?seperator=a",
    "GET kv/?ns=a",
    "GET catalog/nodes?partition=a",
    "GET catalog/service/?peer=a",
    "GET health/service/?sg=a",
    "GET agent/members?filter=a",
    "GET agent/service/?hash=1",
  ])
    assert.throws(() => used(line), /is not supported/, line);
});

test("datacenter is an alias of dc in a write too", () => {
  assert.equal(used("DELETE kv/?datacenter=a"), "dc=a");
  assert.equal(used("PUT catalog/register?datacenter=&dc=a"), "dc=a");
  assert.equal(used("PUT agent/service/register?datacenter=a"), "");
});

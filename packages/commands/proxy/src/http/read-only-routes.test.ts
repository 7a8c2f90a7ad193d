import assert from "node:assert/strict";
import { test } from "node:test";
import { isReadOnlyRoute } from "./read-only-routes.ts";

test("a read-only proxy forwards the routes of etcd 3.4", () => {
  const targets = [
    ...["/v2/keys/a?wait=true", "/v2/keys/%ff", "//v2/keys//a/../b", "/%762/members"],
    ...["/version", "/health?serializable=true", "/readyz/data_corruption", "/debug/vars"],
  ];
  assert.deepEqual(targets.filter(isReadOnlyRoute), targets);
});

test("a read-only proxy forwards no other route, however its path is spelled", () => {
  const targets = [
    ...["/api/v1/snapshot", "/api/v1/range?/v2/", "/api/v1/keys/a#/../../../../v2/", "/new", "*"],
    ...["/v2/../api/v1/snapshot", "/v2/%2e%2e%2fapi/v1/snapshot", "/v2/%ff/../../api/v1/snapshot"],
    ...["/api/v1/keys/../../../v2/keys", "/%61pi/v1/snapshot", "/v2x", "/v3/watch", "/"],
  ];
  assert.deepEqual(targets.filter(isReadOnlyRoute), []);
});

import assert from "node:assert/strict";
import { test } from "node:test";
import { latin1ToBytes } from "@kvorum/base";
import { etcdserverpb } from "@kvorum/proto";
import { span } from "@kvorum/server-core/authorization-oracle";
import { HistoryRecorder } from "@kvorum/testkit";
import type { AuthState } from "./auth-states.ts";
import { checkClientPermissions } from "./client-permissions.ts";

/**
 * Returns an auth state that starts at `sinceMs` and allows user `u` to write `keys`. If `keys` is
 * null, auth is disabled.
 */
function state(index: number, sinceMs: number, keys: readonly string[] | null): AuthState {
  const permissions = (keys ?? []).map((key) => ({ may: "both" as const, ...span(key) }));
  return {
    index,
    sinceMs,
    revision: index,
    isEnabled: keys !== null,
    text: "",
    users: new Map([["u", { roles: ["r"], permissions }]]),
  };
}

const states = [state(1, 0, null), state(2, 100, ["a"]), state(3, 200, ["a", "b"])];

function verdict(
  key: string,
  [fromMs, toMs]: readonly [number, number],
  options: { isDenied?: boolean; serializable?: boolean } = {},
): string[] {
  const recorder = new HistoryRecorder();
  const request = { key: latin1ToBytes(key), serializable: options.serializable ?? false };
  const call = {
    method: "Range" as const,
    request: { ...etcdserverpb.createRangeRequest(), ...request },
  };
  const operation = recorder.callAny(call, { client: 1, member: "n1", nowMs: fromMs });
  if (options.isDenied === true) {
    recorder.failed(operation, { status: 7, message: "etcdserver: permission denied" }, toMs);
  } else recorder.doneAny(operation, etcdserverpb.createRangeResponse(), toMs);
  return checkClientPermissions(recorder.history.operations, states, () => "u").map(
    (text) => text.split(", was ")[1]!,
  );
}

const NEVER = ["done, but never permitted"];
const ALWAYS = ["denied, but permitted all along"];

test("checkClientPermissions() requires a successful call to be permitted at some point while it ran", () => {
  assert.deepEqual(verdict("b", [120, 180]), NEVER);
  assert.deepEqual(verdict("c", [120, 300]), NEVER);
  assert.deepEqual(verdict("b", [120, 220]), []);
  assert.deepEqual(verdict("b", [90, 180]), []);
  assert.deepEqual(verdict("a", [120, 180]), []);
});

test("checkClientPermissions() requires a denied call to lack permission at some point while it ran", () => {
  assert.deepEqual(verdict("a", [120, 300], { isDenied: true }), ALWAYS);
  assert.deepEqual(verdict("b", [210, 300], { isDenied: true }), ALWAYS);
  assert.deepEqual(verdict("a", [10, 50], { isDenied: true }), ALWAYS);
  assert.deepEqual(verdict("b", [190, 300], { isDenied: true }), []);
});

test("checkClientPermissions() allows a serializable read to use an older auth state", () => {
  assert.deepEqual(verdict("b", [120, 180], { serializable: true }), []);
  assert.deepEqual(verdict("b", [210, 300], { serializable: true, isDenied: true }), []);
});

import assert from "node:assert/strict";
import { test } from "node:test";
import { latin1ToBytes } from "@kvorum/base";
import { etcdserverpb } from "@kvorum/proto";
import { span } from "@kvorum/server/authorization-oracle";
import { type Call, HistoryRecorder } from "@kvorum/testkit";
import { codecs } from "../cluster/rpc.ts";
import type { AuthState } from "./auth-states.ts";
import { checkClientPermissions } from "./client-permissions.ts";
import { LeaseAttachments } from "./lease-attachments.ts";
import { MemberPositions } from "./member-positions.ts";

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

/** Lease 7 has key `a` after entry 2, and also key `c` after entries 3 and 4. */
const attachments = new LeaseAttachments();
for (const index of [2, 3, 4]) {
  attachments.record(index, {
    list: () => [7n],
    attachedKeys: () => (index > 2 ? ["a", "c"] : ["a"]),
  });
}

/** n1 lags at entry 1, while n2 applies each state immediately. */
const positions = new MemberPositions();
positions.record("n1", 1, 0);
for (const { index, sinceMs } of states) positions.record("n2", index, sinceMs);

interface CallOptions {
  readonly isDenied?: boolean;
  readonly member?: string;
}

function check(
  call: Call,
  [fromMs, toMs]: readonly [number, number],
  { isDenied = false, member = "n1" }: CallOptions,
): string[] {
  const recorder = new HistoryRecorder();
  const operation = recorder.callAny(call, { client: 1, member, nowMs: fromMs });
  if (isDenied) {
    recorder.failed(operation, { status: 7, message: "etcdserver: permission denied" }, toMs);
  } else recorder.doneAny(operation, codecs[call.method].decode(new Uint8Array()), toMs);
  const { operations } = recorder.history;
  return checkClientPermissions(operations, { states, attachments, positions }, () => "u").map(
    (text) => text.split(", was ")[1]!,
  );
}

function verdict(
  key: string,
  timesMs: readonly [number, number],
  options: CallOptions & { serializable?: boolean } = {},
): string[] {
  const fields = { key: latin1ToBytes(key), serializable: options.serializable ?? false };
  const request = { ...etcdserverpb.createRangeRequest(), ...fields };
  return check({ method: "Range", request }, timesMs, options);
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

test("checkClientPermissions() allows no auth state that the member had already replaced", () => {
  assert.deepEqual(verdict("b", [120, 180], { serializable: true, member: "n2" }), NEVER);
});

test("checkClientPermissions() requires the permission for the keys of a lease", () => {
  const member = "n2";
  for (const call of [
    { method: "LeaseKeepAlive", request: { ID: 7n } },
    { method: "LeaseRevoke", request: { ID: 7n } },
    { method: "LeaseTimeToLive", request: { ID: 7n, keys: true } },
  ] as const) {
    assert.deepEqual(check(call, [210, 300], { member }), NEVER);
    assert.deepEqual(check(call, [210, 300], { member, isDenied: true }), []);
    assert.deepEqual(check(call, [190, 300], { member }), [], "c was not attached yet");
  }
  const withoutKeys = { method: "LeaseTimeToLive", request: { ID: 7n, keys: false } } as const;
  assert.deepEqual(check(withoutKeys, [210, 300], { member, isDenied: true }), ALWAYS);
});

import assert from "node:assert/strict";
import { test } from "node:test";
import { FakeTime } from "@kvorum/base/testing";
import { KEPT_CALLERS, MAX_CALLERS, REPORTED_CALLERS } from "../bounds.ts";
import { parsePolicy } from "../policy/parse-policy.ts";
import { CallerTable } from "./caller-table.ts";

function fixture() {
  const time = new FakeTime();
  const table = new CallerTable({ clock: time, timers: time, waiters: 0, waitingBytes: 0 });
  const user = (name: string) => table.callerOf({ user: name, auth: "token" }, "192.0.2.1:1");
  return { time, table, user };
}

test("a caller without a name is its address without the port", () => {
  const { table } = fixture();
  const names = [
    "192.0.2.1:5",
    "[::ffff:192.0.2.1]:6",
    "[2001:db8::1]:7",
    "::1",
    "192.0.2.2",
    "",
    "/run/a.sock",
  ].map((address) => table.callerOf(null, address).name);
  assert.deepEqual(names, [
    "192.0.2.1",
    "192.0.2.1",
    "2001:db8::1",
    "::1",
    "192.0.2.2",
    "local",
    "local",
  ]);
});

test("the table stays bounded and keeps named and active callers apart, and the totals right", () => {
  const { time, table, user } = fixture();
  table.setPolicy(parsePolicy(Buffer.from('callers: [{user: "*", max-watches: 1}, {user: vip}]')));
  const watcher = user("watcher");
  watcher.watches = 1;
  for (let i = 0; i < 2 * MAX_CALLERS; i++) user(`u${i}`).requests.value++;
  assert.equal(table.size, MAX_CALLERS);
  assert.deepEqual([user("late").kind, user("late").rule?.["max-watches"]], ["other", 1]);
  assert.deepEqual([user("vip").kind, user("vip").rule?.["max-watches"]], ["user", Infinity]);

  for (const elapsedMs of [1000, 60_000]) {
    time.advance(elapsedMs);
    Array.from(table.tick());
  }
  assert.equal(table.size, KEPT_CALLERS);
  assert.equal(user("watcher"), watcher);
  const report = table.report();
  assert.deepEqual([report.length, report[0]!.name], [REPORTED_CALLERS + 1, "watcher"]);
  assert.equal(
    report.reduce((sum, { requests }) => sum + requests, 0),
    2 * MAX_CALLERS,
  );
});

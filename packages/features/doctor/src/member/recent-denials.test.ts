import assert from "node:assert/strict";
import { test } from "node:test";
import { FakeTime } from "@kvorum/base/testing";
import { RecentDenials } from "./recent-denials.ts";

test("the record is bounded for each user and in total, and expires", () => {
  const time = new FakeTime();
  const recent = new RecentDenials(time);
  const deny = (user: string, key: string) =>
    recent.add({ user, access: "read", begin: key, end: `${key}\0` });
  deny("quiet", "k".repeat(5000));
  for (let at = 0; at < 100; at++) deny("noisy", `k${at % 50}`);
  deny("noisy", "k49");
  const [quiet, ...noisy] = recent.list();
  assert.equal(atob(quiet!.key).length, 1024);
  assert.deepEqual(noisy.map(({ key }) => atob(key)).join(), "k42,k43,k44,k45,k46,k47,k48,k49");
  time.advance(3_600_001);
  assert.deepEqual(recent.list(), []);
  for (let at = 0; at < 100; at++) deny(`user${at}`, "k");
  assert.equal(recent.list().length, 64);
});

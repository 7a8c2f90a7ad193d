import assert from "node:assert/strict";
import { test } from "node:test";
import { FakeTime } from "@kvorum/base/testing";
import { recordLog } from "../testing/fakes.ts";
import { MemberRemoved, SelfRemoval } from "./self-removal.ts";

test("a removed member exits once, after the first requested delay, and not after shutdown", () => {
  const time = new FakeTime();
  const { log, lines } = recordLog();
  const reported: unknown[] = [];
  const create = (): SelfRemoval =>
    new SelfRemoval({
      id: 1n,
      timers: time,
      logger: log,
      removed: (error) => reported.push(error),
    });
  const selfRemoval = create();
  selfRemoval.leave(1000);
  selfRemoval.leave(0);
  time.advance(999);
  assert.equal(reported.length, 0);
  time.advance(1);
  assert.ok(reported[0] instanceof MemberRemoved);
  assert.equal(lines.length, 1);
  selfRemoval.leave(0);

  const stopped = create();
  stopped.leave(10);
  stopped.stop();
  stopped.leave(0);
  time.advance(1000);
  assert.equal(reported.length, 1);
});

import assert from "node:assert/strict";
import { test } from "node:test";
import { FakeTime } from "@kvorum/base/testing";
import { raftpb } from "@kvorum/proto";
import { COMMIT_NOTICE_WAIT_MS, FORWARDING_MEMORY_MS } from "../common/limits.ts";
import { CommitNotices } from "./commit-notices.ts";

const { MsgApp, MsgProp, MsgReadIndex, MsgTimeoutNow } = raftpb.MessageType;

const message = (fields: Partial<raftpb.Message>) => ({ ...raftpb.createMessage(), ...fields });
const notice = (to: bigint, commit = 1) => message({ type: MsgApp, to, commit, reject: true });
const append = (to: bigint) => message({ type: MsgApp, to, entries: [raftpb.createEntry()] });

/**
 * Sets up a leader with followers 2 and 3. The second write arrived `pauseMs` after the first write
 * was committed.
 */
function afterPause(pauseMs: number) {
  const time = new FakeTime();
  const late: raftpb.Message[] = [];
  const notices = new CommitNotices({
    clock: time,
    timers: time,
    send: (all) => late.push(...all),
  });
  assert.equal(notices.sift([append(2n), append(3n), notice(2n), notice(3n)]).length, 4);
  time.advance(pauseMs);
  assert.equal(notices.sift([append(2n), append(3n)]).length, 2);
  return { time, late, notices };
}

test("followers are notified immediately when an isolated write commits", () => {
  const { time, notices } = afterPause(COMMIT_NOTICE_WAIT_MS);
  assert.deepEqual(notices.sift([notice(2n)]), [notice(2n)]);
  assert.equal(time.waitingCount, 0);
});

test("in a burst of writes, the next append replaces the commit notice", () => {
  const { time, late, notices } = afterPause(0);
  assert.deepEqual(notices.sift([notice(2n), notice(3n)]), []);
  assert.deepEqual(notices.sift([append(2n)]), [append(2n)]);
  time.advance(COMMIT_NOTICE_WAIT_MS);
  assert.deepEqual(late, [notice(3n)]);
});

test("when the first notice's delay expires, the newest notice is sent and the burst is over", () => {
  const { time, late, notices } = afterPause(0);
  for (const commit of [2, 3]) {
    assert.deepEqual(notices.sift([notice(2n, commit)]), []);
    time.advance(COMMIT_NOTICE_WAIT_MS / 2);
  }
  assert.deepEqual(late, [notice(2n, 3)]);
  assert.equal(notices.sift([append(2n), notice(2n, 4)]).length, 2);
});

test("each notice in a burst gets the full delay", () => {
  const { time, late, notices } = afterPause(0);
  notices.sift([notice(2n)]);
  time.advance(COMMIT_NOTICE_WAIT_MS / 2);
  notices.sift([append(2n), notice(2n, 2)]);
  time.advance(COMMIT_NOTICE_WAIT_MS / 2);
  assert.deepEqual(late, []);
  time.advance(COMMIT_NOTICE_WAIT_MS / 2);
  assert.deepEqual(late, [notice(2n, 2)]);
  assert.equal(time.waitingCount, 0);
});

test("no other message overtakes a notice", () => {
  const { time, late, notices } = afterPause(0);
  const handover = message({ type: MsgTimeoutNow, to: 2n });
  notices.sift([notice(2n)]);
  assert.deepEqual(notices.sift([handover]), [notice(2n), handover]);
  time.advance(COMMIT_NOTICE_WAIT_MS);
  assert.deepEqual(late, []);
});

test("a follower that recently forwarded a request is notified of commits immediately", () => {
  for (const type of [MsgProp, MsgReadIndex]) {
    const { time, notices } = afterPause(0);
    notices.received([message({ type, from: 3n })]);
    assert.deepEqual(notices.sift([notice(2n), notice(3n)]), [notice(3n)]);
    notices.sift([append(3n)]);
    time.advance(FORWARDING_MEMORY_MS);
    assert.deepEqual(notices.sift([notice(3n)]), []);
  }
});

test("a removed member receives its pending commit notice, and no timer remains", () => {
  const { time, late, notices } = afterPause(0);
  notices.sift([notice(2n)]);
  notices.forget(2n);
  assert.deepEqual(late, [notice(2n)]);
  assert.equal(time.waitingCount, 0);
});

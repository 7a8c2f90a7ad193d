import assert from "node:assert/strict";
import { test } from "node:test";
import { CommitHistory } from "./commit-history.ts";

/** A member that has been in contact with the leader of term 2 until the time 10,000. */
function setUp() {
  const state = { term: 2, committedIndex: 5, hasCommittedInTerm: true };
  const history = new CommitHistory(state, { electionTimeoutMs: 1000, heartbeatIntervalMs: 100 });
  let nowMs = 0;
  const tick = (count: number, contact = {}) => {
    for (let i = 0; i < count; i++)
      history.tick((nowMs += 100), { leaderSilenceMs: 100, isIsolated: false, ...contact });
  };
  tick(100);
  return { state, history, tick };
}

test("only an append with the current commit index of the current leader is evidence", () => {
  const { state, history, tick } = setUp();
  history.received({ term: 1, commit: 5 });
  history.received({ term: 2, commit: 4 });
  state.hasCommittedInTerm = false;
  history.received({ term: 2, commit: 5 });
  assert.equal(history.committedAfterMs(5), -Infinity);
  state.hasCommittedInTerm = true;
  history.received({ term: 2, commit: 5 });
  tick(1);
  history.received({ term: 2, commit: 9 });
  assert.deepEqual(
    [4, 5, 8, 9].map((index) => history.committedAfterMs(index)),
    [-Infinity, 9000, 9000, 9100],
  );
});

test("after a loss of contact, appends count as sent before it until contact is steady", () => {
  for (const contact of [{ leaderSilenceMs: 1001 }, { isIsolated: true }]) {
    const { history, tick } = setUp();
    tick(1, contact);
    tick(20);
    history.received({ term: 2, commit: 5 });
    assert.equal(history.committedAfterMs(5), 9000);
    tick(1);
    history.received({ term: 2, commit: 5 });
    assert.equal(history.committedAfterMs(5), 11_200);
  }
});

test("a leader's evidence moves back once it learns that it may have been deposed", () => {
  const { state, history } = setUp();
  history.leading(10_000);
  assert.equal(history.committedAfterMs(5), 10_000);
  state.term++;
  assert.equal(history.committedAfterMs(5), 6100);
});

test("an append that was queued behind others counts as sent before the backlog", () => {
  const { state, history } = setUp();
  history.received({ term: 2, commit: 5 }, 4000);
  assert.equal(history.committedAfterMs(5), 5000);
  state.term++;
  assert.equal(history.committedAfterMs(5), 2100);
});

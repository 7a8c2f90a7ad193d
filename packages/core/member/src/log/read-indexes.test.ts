import assert from "node:assert/strict";
import { test } from "node:test";
import { RequestError } from "@kvorum/proto";
import type { RawNode } from "@kvorum/raft";
import { READ_INDEX_RETRY_MS, ReadIndexes, ROUND_SPACING_MS } from "./read-indexes.ts";

function setUp(): {
  reads: ReadIndexes;
  node: RawNode;
  requested: Uint8Array[];
  log: string[];
  reader: (name: string) => (error: Error | null) => void;
} {
  const requested: Uint8Array[] = [];
  const log: string[] = [];
  let next = 0;
  const reads = new ReadIndexes({ nextContext: () => new Uint8Array([next++]), timeoutMs: 7000 });
  // The only method that ReadIndexes calls.
  const node = {
    readIndex: (context: Uint8Array) => requested.push(context),
  } as unknown as RawNode;
  const reader = (name: string) => (error: Error | null) =>
    log.push(`${name} ${error === null ? "ok" : (error as { code?: string }).code}`);
  return { reads, node, requested, log, reader };
}

test("readers in one event-loop iteration share a round and wait for its index to be applied", () => {
  const { reads, node, requested, log, reader } = setUp();
  reads.add(reader("a"), 0);
  reads.add(reader("b"), 0);
  reads.startRound(node, 0);
  assert.equal(requested.length, 1);
  reads.confirmed({ index: 5, context: requested[0]! });
  reads.release(4);
  assert.deepEqual(log, []);
  reads.release(5);
  assert.deepEqual(log, ["a ok", "b ok"]);
  assert.equal(reads.waitingCount, 0);
});

test("a reader that arrives during a round waits for the next one", () => {
  const { reads, node, requested, log, reader } = setUp();
  reads.add(reader("a"), 0);
  reads.startRound(node, 0);
  reads.add(reader("late"), 1);
  reads.startRound(node, 1);
  assert.equal(requested.length, 1);
  reads.confirmed({ index: 3, context: requested[0]! });
  reads.release(3);
  assert.deepEqual(log, ["a ok"]);
  assert.equal(reads.wantsRound, true);
  reads.startRound(node, 2);
  assert.equal(requested.length, 2);
});

test("a round without a response is retried, and a response to any attempt is accepted", () => {
  const { reads, node, requested, log, reader } = setUp();
  reads.add(reader("a"), 0);
  reads.startRound(node, 0);
  reads.tick(node, READ_INDEX_RETRY_MS - 1);
  assert.equal(requested.length, 1);
  reads.tick(node, READ_INDEX_RETRY_MS);
  assert.equal(requested.length, 2);
  reads.confirmed({ index: 1, context: requested[0]! });
  reads.release(1);
  assert.deepEqual(log, ["a ok"]);
});

test("an unknown context is ignored", () => {
  const { reads, node, log, reader } = setUp();
  reads.add(reader("a"), 0);
  reads.startRound(node, 0);
  reads.confirmed({ index: 9, context: new Uint8Array([99]) });
  reads.release(9);
  assert.deepEqual(log, []);
});

test("after a leader change, readers wait for a round with the new leader", () => {
  const { reads, node, requested, log, reader } = setUp();
  reads.add(reader("a"), 0);
  reads.startRound(node, 0);
  reads.leaderChanged();
  reads.startRound(node, 1);
  reads.confirmed({ index: 1, context: requested[0]! });
  reads.release(1);
  assert.deepEqual(log, []);
  reads.confirmed({ index: 1, context: requested[1]! });
  reads.release(1);
  assert.deepEqual(log, ["a ok"]);
});

test("a reader that only needs the quorum does not wait for entries to be applied", () => {
  const { reads, node, requested, log, reader } = setUp();
  reads.add(reader("read"), 0);
  reads.add(reader("renewal"), 0, false);
  reads.startRound(node, 0);
  reads.confirmed({ index: 5, context: requested[0]! });
  reads.release(4);
  assert.deepEqual(log, ["renewal ok"]);
  reads.release(5);
  assert.deepEqual(log, ["renewal ok", "read ok"]);
});

test("readers fail exactly once, with Timeout or the shutdown error", () => {
  const { reads, node, requested, log, reader } = setUp();
  reads.add(reader("a"), 0);
  reads.startRound(node, 0);
  reads.leaderChanged();
  reads.add(reader("b"), 0);
  reads.startRound(node, 0);
  reads.tick(node, 7001);
  // At shutdown, one reader is in each state: confirmed, in a round, and waiting for a round.
  reads.add(reader("c"), 7001);
  reads.startRound(node, 7001);
  reads.confirmed({ index: 5, context: requested.at(-1)! });
  reads.add(reader("d"), 7001);
  reads.startRound(node, 7001);
  reads.add(reader("e"), 7001);
  reads.failAll(new RequestError("Stopped"));
  reads.release(5);
  reads.tick(node, 20_000);
  assert.deepEqual(log.sort(), ["a Timeout", "b Timeout", "c Stopped", "d Stopped", "e Stopped"]);
  assert.equal(reads.waitingCount, 0);
});

test("rounds overlap on a slow link, and a response confirms only its own and earlier rounds", () => {
  const { reads, node, requested, log, reader } = setUp();
  for (const [i, name] of ["a", "b", "c"].entries()) {
    reads.add(reader(name), i * ROUND_SPACING_MS);
    reads.startRound(node, i * ROUND_SPACING_MS);
  }
  reads.confirmed({ index: 3, context: requested[1]! });
  reads.confirmed({ index: 2, context: requested[0]! });
  reads.release(3);
  assert.deepEqual(log, ["a ok", "b ok"]);
  assert.equal(reads.waitingCount, 1);
});

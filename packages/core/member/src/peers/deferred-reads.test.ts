import assert from "node:assert/strict";
import { test } from "node:test";
import { raftpb } from "@kvorum/proto";
import { MessageType } from "@kvorum/raft";
import { DeferredReads } from "./deferred-reads.ts";

const message = (type: number, from: bigint) => ({ ...raftpb.createMessage(), type, from });

test("an overloaded leader defers only read index requests, and passes each once, in order", () => {
  let isOverloaded = false;
  const received: unknown[] = [];
  const reads = new DeferredReads({
    isOverloaded: () => isOverloaded,
    receive: (messages) => received.push(messages),
  });
  const first = message(MessageType.MsgReadIndex, 2n);
  const second = message(MessageType.MsgReadIndex, 3n);
  const proposal = message(MessageType.MsgProp, 2n);
  assert.deepEqual(reads.admit([first, proposal]), [first, proposal]);

  isOverloaded = true;
  assert.deepEqual(reads.admit([first, proposal]), [proposal]);
  assert.deepEqual(reads.admit([second]), []);
  assert.equal(received.length, 0);
  reads.tick();
  reads.tick();
  assert.deepEqual(received, [[first, second]]);
});

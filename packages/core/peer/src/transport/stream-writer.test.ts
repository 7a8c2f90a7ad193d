import assert from "node:assert/strict";
import { EventEmitter } from "node:events";
import type { Socket } from "node:net";
import { test } from "node:test";
import { FakeTime } from "@kvorum/base/testing";
import { raftpb } from "@kvorum/proto";
import { transportLimits } from "../limits.ts";
import { StreamWriter } from "./stream-writer.ts";
import type { TransportContext } from "./transport-context.ts";

/** A fake socket that keeps each write pending until `drain` is called. */
class BusySocket extends EventEmitter {
  writableLength = 0;
  #ended: (() => void) | null = null;

  write(bytes: Uint8Array, ended: () => void): void {
    this.writableLength = bytes.length;
    this.#ended = ended;
  }

  drain(): void {
    this.writableLength = 0;
    this.#ended?.();
  }

  setNoDelay(): void {}
  setTimeout(): void {}
}

function busyWriter() {
  const time = new FakeTime();
  const limits = transportLimits({});
  const context = { clock: time, timers: time, limits, track: () => {} };
  const socket = new BusySocket();
  const writer = new StreamWriter(context as unknown as TransportContext, {
    kind: "message",
    takesCommits: false,
    socket: socket as unknown as Socket,
    owner: { writerClosed: () => assert.fail("closed"), writerSent: () => {} },
  });
  const message = { ...raftpb.createMessage(), type: 8, from: 1n, to: 2n, term: 3 };
  return { limits, socket, writer, message };
}

test("a constantly busy stream drops nothing while its queue is short", () => {
  const { limits, socket, writer, message } = busyWriter();
  const sendTurn = (count: number): void => {
    for (let i = 0; i < count; i++) assert.equal(writer.write(message), true);
    writer.flush();
  };
  sendTurn(3);
  for (let turn = 0; turn < 3 * limits.streamQueueMessages; turn++) {
    sendTurn(2);
    socket.drain();
    assert.equal(writer.waitingMessages, 2, `turn ${turn}`);
  }
  socket.drain();
  assert.equal(writer.waitingMessages, 0);
  sendTurn(limits.streamQueueMessages);
  assert.equal(writer.write(message), false);
});

test("proposals within the reported capacity are queued, and leave room for other messages", () => {
  for (const bytes of [1, 1_500_000]) {
    const { limits, socket, writer, message } = busyWriter();
    const entries = [{ ...raftpb.createEntry(), Data: new Uint8Array(bytes) }];
    const proposal = { ...message, type: raftpb.MessageType.MsgProp, entries };
    while (writer.proposalCapacity > 0) {
      assert.equal(writer.write(proposal), true);
      writer.flush();
    }
    for (let i = 0; i < 1_000; i++) assert.equal(writer.write(message), true);
    writer.flush();
    while (writer.waitingMessages > 0) socket.drain();
    assert.equal(writer.proposalCapacity, limits.streamQueueBytes / 2);
  }
});

import assert from "node:assert/strict";
import { test } from "node:test";
import { FakeTime, settled } from "@kvorum/base/testing";
import type { PeerTransport, SnapshotBody } from "@kvorum/peer";
import type { raftpb } from "@kvorum/proto";
import { FileJobs } from "../disk/file-jobs.ts";
import { OutgoingSnapshots } from "./outgoing-snapshots.ts";
import {
  SNAP_DIRECTORY,
  silentLogger,
  snapshotFixture,
  snapshotMessage,
  soonTimers,
} from "./testing/snapshot-fixture.ts";

function sender(options: Parameters<typeof snapshotFixture>[0] = {}) {
  const site = snapshotFixture(options);
  for (let i = 1; i <= 7; i++) site.put(i, "k", `v${i}`);
  const sent: { message: raftpb.Message; body: SnapshotBody }[] = [];
  const dropped: bigint[] = [];
  const reported: string[] = [];
  const time = new FakeTime();
  const files = new FileJobs();
  const outgoing = new OutgoingSnapshots({
    disk: site.disk,
    files,
    logger: silentLogger,
    timers: { after: time.after.bind(time), soon: soonTimers.soon },
    dropped: (id) => dropped.push(id),
    reported: (id, outcome) => reported.push(`${id.toString(16)} ${outcome}`),
    copies: null,
    timeExport: () => () => {},
    checkpointed: () => Promise.resolve(),
    failed: (error) => assert.fail(String(error)),
  });
  outgoing.attach({
    sendSnapshot: (message: raftpb.Message, body: SnapshotBody) => sent.push({ message, body }),
  } as unknown as PeerTransport);
  return { site, outgoing, files, sent, dropped, reported, time };
}

test("one export serves all waiting followers, and its file is deleted after the last reader closes", async () => {
  const { site, outgoing, sent, dropped } = sender();
  outgoing.add(snapshotMessage(2));
  outgoing.add({ ...snapshotMessage(2), to: 0xcn });
  outgoing.add({ ...snapshotMessage(2), to: 0xcn });
  assert.deepEqual(dropped, [0xcn], "only one snapshot per follower at a time");
  await settled();
  assert.deepEqual(
    sent.map(({ message }) => message.to),
    [0xbn, 0xcn],
  );
  for (const { message } of sent) {
    assert.equal(
      message.snapshot?.metadata?.index,
      7,
      "uses the current applied index, not the index that raft requested",
    );
    assert.equal(message.snapshot?.metadata?.term, 3);
    assert.ok(message.snapshot?.data?.length);
  }
  sent[0]!.body.close();
  sent[0]!.body.close();
  assert.equal(site.fileSystem.list(SNAP_DIRECTORY).length, 1);
  assert.equal(sent[1]!.body.read(0, 16).length, 16);
  sent[1]!.body.close();
  assert.deepEqual(site.fileSystem.list(SNAP_DIRECTORY), []);
});

test("a snapshot is discarded if its member is removed during the export", async () => {
  const { outgoing, sent, site } = sender();
  outgoing.add(snapshotMessage(2));
  await settled();
  outgoing.removed(0xbn);
  sent[0]!.body.close();
  outgoing.add(snapshotMessage(2));
  outgoing.removed(0xbn);
  await settled();
  assert.equal(sent.length, 1);
  assert.deepEqual(site.fileSystem.list(SNAP_DIRECTORY), []);
});

test("consecutive failures are reported to raft with backoff, and other results immediately", async () => {
  const { outgoing, reported, time } = sender();
  const pauses: number[] = [];
  for (let i = 0; i < 8; i++) {
    outgoing.ended(0xbn, "failure");
    const sinceMs = time.monotonicMs();
    time.advance(0);
    while (reported.length === i) time.advance(100);
    pauses.push(time.monotonicMs() - sinceMs);
  }
  assert.deepEqual(pauses, [0, 200, 400, 800, 1600, 3200, 5000, 5000]);
  outgoing.ended(0xcn, "failure");
  time.advance(0);
  outgoing.ended(0xbn, "finish");
  outgoing.ended(0xbn, "failure");
  time.advance(0);
  assert.deepEqual(reported.slice(8), ["c failure", "b finish", "b failure"]);
  outgoing.ended(0xbn, "failure");
  outgoing.stop();
  assert.equal(time.waitingCount, 0);
  outgoing.ended(0xcn, "failure");
  assert.equal(time.waitingCount, 0, "a transfer can fail after stop()");
});

test("a full disk fails the snapshots of waiting followers, and the next request succeeds", async () => {
  let isFull = true;
  const { site, outgoing, sent, reported, time } = sender({
    fault: (operation) => (isFull && operation === "write" ? { systemCode: "ENOSPC" } : null),
  });
  outgoing.add(snapshotMessage(2));
  outgoing.add({ ...snapshotMessage(2), to: 0xcn });
  await settled();
  time.advance(0);
  assert.deepEqual(reported, ["b failure", "c failure"]);
  assert.deepEqual(site.fileSystem.list(SNAP_DIRECTORY), []);
  isFull = false;
  outgoing.add(snapshotMessage(2));
  await settled();
  assert.equal(sent.length, 1);
  sent[0]!.body.close();
});

test("stop() drops pending snapshots, and an export in progress leaves no file behind", async () => {
  const { site, outgoing, files, sent, dropped } = sender();
  outgoing.add(snapshotMessage(2));
  outgoing.stop();
  files.stop();
  outgoing.add({ ...snapshotMessage(2), to: 0xcn });
  await files.ended();
  assert.deepEqual(sent, []);
  assert.deepEqual(dropped, [0xcn]);
  assert.deepEqual(site.fileSystem.list(SNAP_DIRECTORY), []);
});

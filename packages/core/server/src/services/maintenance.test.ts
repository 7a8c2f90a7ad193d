import assert from "node:assert/strict";
import { test } from "node:test";
import { settled } from "@kvorum/base/testing";
import { GrpcRoutes, type ServerStreamHandler, type UnaryHandler } from "@kvorum/http2";
import type { StreamedDatabase } from "@kvorum/member";
import { GrpcStatus } from "@kvorum/proto";
import { StorageError } from "@kvorum/storage";
import { RecordedCall, ServedMemberAlone } from "../testing/served-member-alone.ts";
import { registerMaintenance } from "./maintenance.ts";
import { MAX_CONCURRENT_SNAPSHOTS } from "./snapshot-stream.ts";

for (const method of ["Hash", "HashKV"]) {
  test(`${method} stops its job when the client cancels`, () => {
    const path = `/etcdserverpb.Maintenance/${method}`;
    const routes = new GrpcRoutes();
    let endedCount = 0;
    const runSliced = () => () => {
      endedCount++;
    };
    registerMaintenance(routes, new ServedMemberAlone(), { runSliced, health: null });
    const call = new RecordedCall(path);
    (routes.find(path)!.unaryHandler as UnaryHandler)(new Uint8Array(0), call);
    assert.equal(endedCount, 0);
    call.cancel();
    assert.equal(endedCount, 1);
  });
}

const NOTHING = new Uint8Array(0);
const SNAPSHOT = "/etcdserverpb.Maintenance/Snapshot";

test("Snapshot fails the call but not the member if the disk is full", async () => {
  const member = new ServedMemberAlone();
  const cause = Object.assign(new Error("no space left on device"), { code: "ENOSPC" });
  const full = new StorageError("write-failed", { action: "write", path: "tmp-export-1", cause });
  member.fake.maintenance.exportDatabase = () => Promise.reject(full);
  const call = await member.call(SNAPSHOT, NOTHING);
  assert.equal(call.status, GrpcStatus.Unknown);
  assert.match(call.errorText, /no space left on device/);
});

test("Snapshot fails the member if the member's store is broken", async () => {
  const member = new ServedMemberAlone();
  const failures: unknown[] = [];
  member.fail = ((error) => void failures.push(error)) as typeof member.fail;
  const broken = new StorageError("write-failed", { action: "write", path: "/a/member/snap/db" });
  member.fake.maintenance.exportDatabase = () => Promise.reject(broken);
  const call = await member.call(SNAPSHOT, NOTHING);
  assert.equal(call.status, GrpcStatus.Internal);
  assert.deepEqual(failures, [broken]);
});

test("Snapshot aborts the export when the client cancels", async () => {
  const member = new ServedMemberAlone();
  const signals: AbortSignal[] = [];
  member.fake.maintenance.exportDatabase = (signal) => {
    signals.push(signal!);
    return new Promise((_resolve, reject) => {
      signal!.addEventListener("abort", () => reject(signal!.reason));
    });
  };
  const call = new RecordedCall(SNAPSHOT);
  (member.routes.find(SNAPSHOT)!.serverStreamHandler as ServerStreamHandler)(NOTHING, call);
  assert.equal(signals[0]!.aborted, false);
  call.cancel();
  assert.equal(signals[0]!.aborted, true);
  await settled();
  assert.equal(call.status, GrpcStatus.Canceled);
});

test("Snapshot yields to the event loop even without backpressure", async () => {
  const member = new ServedMemberAlone();
  const sizeBytes = 4 << 20;
  const read = (_offset: number, length: number): Uint8Array => new Uint8Array(length);
  const database: Partial<StreamedDatabase> = { sizeBytes, read, close: () => {} };
  member.fake.maintenance.exportDatabase = () => Promise.resolve(database as StreamedDatabase);
  const call = new RecordedCall(SNAPSHOT);
  (member.routes.find(SNAPSHOT)!.serverStreamHandler as ServerStreamHandler)(NOTHING, call);
  let most = 0;
  for (let before = 0; call.isOpen; before = call.messages.length) {
    await new Promise((resolve) => setImmediate(resolve));
    most = Math.max(most, call.messages.length - before);
  }
  assert.equal(call.messages.length, sizeBytes / 32_768 + 1);
  assert.ok(most <= 16, `${most} messages in one turn`);
});

/** A member whose snapshots count how often they are closed. `start` calls Snapshot. */
function snapshotFixture() {
  const member = new ServedMemberAlone();
  const state = { closedCount: 0 };
  const database: Partial<StreamedDatabase> = {
    sizeBytes: 1 << 20,
    read: (_offset, length) => new Uint8Array(length),
    close: () => void state.closedCount++,
  };
  member.fake.maintenance.exportDatabase = () => Promise.resolve(database as StreamedDatabase);
  const start = (onSend: (call: RecordedCall) => void = () => {}): RecordedCall => {
    const call = new RecordedCall(SNAPSHOT);
    call.sendJoined = () => {
      onSend(call);
      return false;
    };
    (member.routes.find(SNAPSHOT)!.serverStreamHandler as ServerStreamHandler)(NOTHING, call);
    return call;
  };
  return { state, start };
}

test("Snapshot rejects calls above the concurrency limit until one finishes", async () => {
  const { start } = snapshotFixture();
  const stalled = Array.from({ length: MAX_CONCURRENT_SNAPSHOTS }, () => start());
  await settled();
  assert.ok(stalled.every((call) => call.isOpen));
  assert.equal(start().errorText, "etcdserver: too many requests");
  stalled[0]!.cancel();
  await settled();
  assert.deepEqual([start().isOpen, start().isOpen], [true, false]);
});

test("Snapshot closes the export if the call closes during a send", async () => {
  const { state, start } = snapshotFixture();
  start((call) => {
    call.status = GrpcStatus.Canceled;
    call.cancel();
  });
  await settled();
  assert.equal(state.closedCount, 1);
});

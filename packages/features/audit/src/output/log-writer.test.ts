import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as settle } from "node:timers/promises";
import { until } from "@kvorum/base/testing";
import { Auditor } from "../auditor.ts";
import { AuditEvent } from "../event.ts";
import { MAX_RESPONSE_HOLD_MS } from "../limits.ts";
import { LogWriter } from "./log-writer.ts";

/** A disk that takes at most 50 bytes per write, until `freeBytes` are used up. */
function setUp(maxBytes: number) {
  const disk = {
    text: "",
    freeBytes: Number.POSITIVE_INFINITY,
    failures: [] as unknown[],
    drops: 0,
    synced: [] as string[],
    syncError: null as Error | null,
    stall: null as Promise<void> | null,
  };
  const holdTimers = new Set<() => void>();
  const after = (delayMs: number, callback: () => void) => {
    if (delayMs === MAX_RESPONSE_HOLD_MS) holdTimers.add(callback);
    return { cancel: () => void holdTimers.delete(callback) };
  };
  const writer = new LogWriter({
    destination: {
      async append(bytes, startsLine) {
        await disk.stall;
        assert.equal(startsLine, disk.text === "" || disk.text.endsWith("\n"));
        const length = Math.min(50, bytes.length, disk.freeBytes);
        if (length === 0) throw new Error("full");
        disk.freeBytes -= length;
        disk.text += Buffer.from(bytes.subarray(0, length)).toString("latin1");
        return length;
      },
      async sync() {
        const { text } = disk;
        await settle();
        if (disk.syncError !== null) throw disk.syncError;
        disk.synced.push(text);
      },
      close() {},
    },
    clock: { wallMs: () => 0, monotonicMs: () => 0 },
    timers: { after, soon: () => ({ cancel() {} }) },
    memberName: "m",
    maxBytes,
    onFailure: (error) => disk.failures.push(error && String(error)),
    onDrop: () => disk.drops++,
  });
  const records = () =>
    disk.text
      .trimEnd()
      .split("\n")
      .map((line) => JSON.parse(line));
  return { disk, writer, records, holdTimers };
}

test("after a full disk, the log continues mid-record and reports the dropped records", async () => {
  const { disk, writer, records } = setUp(200);
  disk.freeBytes = 70;
  for (let i = 0; i < 10; i++) writer.append(`,"i":${i}`);
  await writer.flush();
  await writer.flush();
  assert.deepEqual([writer.isFailing, disk.drops], [true, 6]);
  disk.freeBytes = Number.POSITIVE_INFINITY;
  await writer.flush();
  writer.append(',"i":10');
  await writer.close();
  assert.deepEqual(
    records().map(({ seq, i, method, count }) => `${seq} ${i ?? `${method} ${count}`}`),
    ["1 0", "2 1", "3 2", "4 3", "11 Gap 6", "12 10"],
  );
  assert.deepEqual(disk.failures, ["Error: full", null]);
});

test("strict mode rejects while the buffer is full, and recovers", async () => {
  const { writer } = setUp(1000);
  const ignore = () => {};
  const auditor = new Auditor({
    writer,
    hmacKey: null,
    strictBytes: 100,
    onRecord: ignore,
    onReject: ignore,
  });
  const [write, read] = [
    new AuditEvent("grpc", "Put", "write"),
    new AuditEvent("grpc", "Range", "read"),
  ];
  assert.equal(auditor.rejects(write), false);
  auditor.log(write);
  assert.deepEqual([auditor.rejects(write), auditor.rejects(read)], [true, false]);
  await writer.flush();
  assert.equal(auditor.rejects(write), false);
});

test("a response waits for its own record, and not only for the write in progress", async () => {
  const { writer, records, holdTimers } = setUp(1000);
  writer.append(',"i":0');
  void writer.flush();
  for (const i of [1, 2]) {
    writer.append(`,"i":${i}`);
    await writer.written();
    assert.equal(records().at(-1).i, i);
  }
  assert.equal(holdTimers.size, 0);
});

test("the responses of a batch wait for one sync", async () => {
  const { disk, writer, records } = setUp(1000);
  const holds = [0, 1, 2].map((i) => {
    writer.append(`,"i":${i}`);
    return writer.written();
  });
  await Promise.race(holds);
  assert.deepEqual([disk.synced, records().length], [[disk.text], 3]);
});

test("a failed sync counts as a failed write, and leaves a Gap record", async () => {
  const { disk, writer, records } = setUp(1000);
  disk.syncError = new Error("EIO");
  writer.append(',"i":0');
  await writer.written();
  assert.equal(writer.isFailing, true);
  disk.syncError = null;
  await writer.flush();
  assert.deepEqual(
    records().map(({ i, method }) => i ?? method),
    [0, "Gap"],
  );
  assert.deepEqual(disk.failures, ["Error: EIO", null]);
});

test("responses do not wait for a destination that has stalled or failed", async () => {
  const { disk, writer, holdTimers } = setUp(1000);
  const { promise, resolve } = Promise.withResolvers<void>();
  disk.stall = promise;
  writer.append(',"i":0');
  const hold = writer.written();
  for (const expire of holdTimers) expire();
  await hold;
  assert.equal(writer.written(), null);
  resolve();
  await until(() => disk.synced.length === 1);

  disk.freeBytes = 0;
  writer.append(',"i":1');
  await writer.written();
  assert.deepEqual([writer.isFailing, writer.written()], [true, null]);
});

test("only a change or a denial waits for its record, and only in strict mode", () => {
  const waits = (strictBytes: number | null, event: AuditEvent) => {
    const options = { hmacKey: null, strictBytes, onRecord() {}, onReject() {} };
    return new Auditor({ writer: setUp(1000).writer, ...options }).responseHold(event) !== null;
  };
  const events = (["write", "read", "watch"] as const).map(
    (verb) => new AuditEvent("v2", "", verb),
  );
  events.push(Object.assign(new AuditEvent("v2", "", "read"), { isDenied: true }));
  assert.deepEqual(
    events.map((event) => waits(100, event)),
    [true, false, false, true],
  );
  assert.equal(waits(null, events[0]!), false);
});

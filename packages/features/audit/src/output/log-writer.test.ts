import assert from "node:assert/strict";
import { test } from "node:test";
import { Auditor } from "../auditor.ts";
import { AuditEvent } from "../event.ts";
import { LogWriter } from "./log-writer.ts";

/** A disk that takes at most 50 bytes per write, until `freeBytes` are used up. */
function setUp(maxBytes: number) {
  const disk = {
    text: "",
    freeBytes: Number.POSITIVE_INFINITY,
    failures: [] as unknown[],
    drops: 0,
  };
  const writer = new LogWriter({
    destination: {
      async append(bytes, startsLine) {
        assert.equal(startsLine, disk.text === "" || disk.text.endsWith("\n"));
        const length = Math.min(50, bytes.length, disk.freeBytes);
        if (length === 0) throw new Error("full");
        disk.freeBytes -= length;
        disk.text += Buffer.from(bytes.subarray(0, length)).toString("latin1");
        return length;
      },
      close() {},
    },
    clock: { wallMs: () => 0, monotonicMs: () => 0 },
    timers: { after: () => ({ cancel() {} }), soon: () => ({ cancel() {} }) },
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
  return { disk, writer, records };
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

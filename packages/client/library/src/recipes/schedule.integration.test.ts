import assert from "node:assert/strict";
import { test } from "node:test";
import { settled } from "@kvorum/base/testing";
import { CallFailure, ClientError } from "@kvorum/transport";
import { rejection, SmallEtcd } from "../testing/small-etcd.ts";
import { Schedule } from "./schedule.ts";

const hourMs = 3_600_000;

function schedule(etcd: SmallEtcd): { runs: Date[]; end: Promise<void>; stop: AbortController } {
  const runs: Date[] = [];
  const stop = new AbortController();
  const { store } = etcd.connect(null, { callTimeoutMs: 5_000 });
  const end = new Schedule(store, "s", { everyMs: hourMs }).run((due) => void runs.push(due), {
    signal: stop.signal,
  });
  return { runs, end, stop };
}

test("Schedule: a run that falls due during an outage happens when the servers recover", async () => {
  const etcd = new SmallEtcd();
  const { runs, end, stop } = schedule(etcd);
  await etcd.time.advanceSettled(1_000);
  etcd.onCall = () => {
    throw new CallFailure({ status: 14, message: "unavailable", isSent: true });
  };
  await etcd.time.advanceSettled(hourMs);
  assert.equal(runs.length, 0);
  etcd.onCall = () => {};
  await etcd.time.advanceSettled(60_000);
  assert.equal(runs.length, 1);
  stop.abort();
  await end;
});

test("Schedule: a run is skipped if the response to its claim is lost", async () => {
  const etcd = new SmallEtcd();
  const { runs, end, stop } = schedule(etcd);
  await etcd.time.advanceSettled(1_000);
  etcd.onResponse = (method) => {
    if (method !== "Txn") return;
    throw new CallFailure({ status: 14, message: "connection lost", isSent: true });
  };
  await etcd.time.advanceSettled(hourMs);
  etcd.onResponse = () => {};
  await etcd.time.advanceSettled(60_000);
  assert.equal(runs.length, 0);
  await etcd.time.advanceSettled(hourMs);
  assert.equal(runs.length, 1);
  stop.abort();
  await end;
});

test("Schedule: a full store or a dropped proposal does not stop the schedule", async () => {
  for (const code of ["NoSpace", "ProposalDropped"] as const) {
    const etcd = new SmallEtcd();
    const { runs, end, stop } = schedule(etcd);
    await etcd.time.advanceSettled(1_000);
    etcd.onCall = (method) => {
      if (method === "Txn") throw rejection(code);
    };
    await etcd.time.advanceSettled(hourMs);
    etcd.onCall = () => {};
    await etcd.time.advanceSettled(hourMs);
    assert.ok(runs.length > 0, code);
    stop.abort();
    await end;
  }
});

test("Schedule: a permission error stops the schedule", async () => {
  const etcd = new SmallEtcd();
  etcd.onCall = () => {
    throw rejection("PermissionDenied");
  };
  await assert.rejects(
    schedule(etcd).end,
    (error) => error instanceof ClientError && error.code === "PermissionDenied",
  );
});

test("Schedule: closing the client stops the schedule without waiting for the next run", async () => {
  const etcd = new SmallEtcd();
  const { client, store } = etcd.connect();
  const { signal } = new AbortController();
  const end = new Schedule(store, "s", { everyMs: hourMs }).run(() => {}, { signal });
  await etcd.time.advanceSettled(1_000);
  client.close();
  await assert.rejects(end, { code: "ClientClosed" });
  assert.equal(etcd.time.waitingCount, 0);
});

test("Schedule: aborting the signal stops the schedule even if the server is unresponsive", async () => {
  const etcd = new SmallEtcd();
  etcd.silent.add("a:1");
  const { end, stop } = schedule(etcd);
  await etcd.time.advanceSettled(1_000);
  stop.abort();
  await etcd.time.advanceSettled(1_000);
  assert.equal(
    await Promise.race([end.then(() => "ended"), settled().then(() => "waits")]),
    "ended",
  );
});

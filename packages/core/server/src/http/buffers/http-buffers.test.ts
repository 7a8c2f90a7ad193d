import assert from "node:assert/strict";
import { test } from "node:test";
import { FakeTime } from "@kvorum/base/testing";
import { Counter, Labelled } from "@kvorum/telemetry";
import type { BodyReader, HttpExchange } from "../exchange.ts";
import { BODY_STALL_MS, BUDGET_CHECK_MS, BUDGET_STALL_MS } from "../limits.ts";
import type { HttpMessage } from "./admission.ts";
import { BodyReading } from "./body-reading.ts";
import { evictionReporter, HttpBuffers } from "./http-buffers.ts";

const MIB = 1 << 20;
const SMALL: HttpMessage = { kind: "sized", bytes: 100 };
const MEDIUM: HttpMessage = { kind: "sized", bytes: 100 << 10 };
const LARGE: HttpMessage = { kind: "sized", bytes: MIB };
const EVENTS: HttpMessage = { kind: "event", bytes: MIB };

/** Each budget has 8 MiB, each reserve 2 MiB, and each ceiling 32 MiB. */
function setUp(limitBytes = 64 * MIB, maxWriteWaitMs = Infinity) {
  const timers = new FakeTime();
  const evictions: string[] = [];
  const buffers = new HttpBuffers({
    timers,
    limitBytes,
    maxWriteWaitMs,
    onEvicted: (kind, reason) => evictions.push(`${kind} ${reason}`),
  });
  const budget = buffers.responses;
  const hold = (mib: number, remoteAddress = "here") => {
    const holder = {
      remoteAddress,
      budgetedBytes: mib * MIB,
      progress: 0 as number | null,
      isEvicted: false,
      evict: (): void => void Object.assign(holder, { isEvicted: true, budgetedBytes: 0 }),
    };
    budget.update(holder);
    return holder;
  };
  /** Starts a message while the budget is full. */
  const holdInReserve = (mib: number) => {
    const holder = hold(0);
    assert.ok(budget.admits(holder, MEDIUM));
    budget.update(Object.assign(holder, { budgetedBytes: mib * MIB }));
    return holder;
  };
  /** Starts an upload to a new API, and sends its first chunk. */
  const upload = (mib: number, chunkBytes = MIB) => {
    const client = { state: "sending", reader: null as BodyReader | null };
    const becomes = (state: string) => (): void => void Object.assign(client, { state });
    const exchange: Partial<HttpExchange> = {
      remoteAddress: "here",
      header: () => String(mib * MIB),
      setHeader: () => {},
      onGone: () => {},
      readBody: (reader) => void Object.assign(client, { reader }),
      pauseBody: becomes("paused"),
      resumeBody: becomes("sending"),
      destroy: becomes("destroyed"),
    };
    const bodies = new BodyReading(timers, buffers);
    bodies.read(exchange as HttpExchange, becomes("done"), 10 * MIB, becomes("evicted"));
    client.reader!.onChunk(new Uint8Array(chunkBytes));
    return Object.assign(client, { exchange });
  };
  return { budget, buffers, evictions, hold, holdInReserve, timers, upload };
}

test("without a memory limit, nothing waits and the ceilings keep their defaults", () => {
  const { budget, buffers, hold, timers } = setUp(Infinity);
  assert.ok(budget.admits(hold(10_000), LARGE));
  assert.equal(buffers.createCeiling("request", 256 * MIB).maxBytes, 256 * MIB);
  assert.deepEqual([buffers.maxPages, timers.waitingCount], [Infinity, 0]);
});

test("the ceilings follow the limit, but always fit the largest body", () => {
  const sizes = (largestBodyBytes: number) => {
    const buffers = new HttpBuffers({
      timers: new FakeTime(),
      limitBytes: 256 * MIB,
      largestBodyBytes,
    });
    return [buffers.createCeiling("request", 256 * MIB).maxBytes / MIB, buffers.maxPages];
  };
  assert.deepEqual(
    [sizes(MIB), sizes(100 * MIB)],
    [
      [128, 4],
      [200, 4],
    ],
  );
});

test("an address may exceed a full budget whenever it holds nothing", () => {
  const { budget, hold } = setUp();
  hold(8);
  const [earlier, next] = [hold(1, "there"), hold(0, "there")];
  assert.ok(!budget.admits(next, LARGE));
  budget.remove(earlier);
  assert.ok(budget.admits(next, LARGE));
});

test("the reserve counts toward a full budget, but not against events or new addresses", () => {
  const { budget, hold, holdInReserve } = setUp();
  const first = hold(8);
  const inReserve = holdInReserve(8);
  assert.ok(!budget.admits(hold(0), MEDIUM));
  assert.ok(budget.admits(hold(0), EVENTS));
  assert.ok(budget.admits(hold(0, "there"), LARGE));
  budget.remove(first);
  assert.ok(!budget.admits(hold(0), LARGE));
  budget.remove(inReserve);
  assert.ok(budget.admits(hold(0), LARGE));
});

test("a medium message starts from the queue once the reserve has capacity", () => {
  const { budget, hold, holdInReserve, timers } = setUp();
  hold(8);
  let current = holdInReserve(2);
  const started: string[] = [];
  for (const [name, message] of Object.entries({ large: LARGE, first: MEDIUM, second: MEDIUM })) {
    const holder = hold(0);
    budget.wait(holder, message, () => {
      started.push(name);
      current = Object.assign(holder, { budgetedBytes: 2 * MIB });
    });
  }
  for (const expected of [[], ["first"], ["first", "second"], ["first", "second"]]) {
    timers.advance(2 * BUDGET_CHECK_MS);
    assert.deepEqual(started, expected);
    current.budgetedBytes = 0;
  }
});

test("a new message does not overtake the queue", () => {
  const { budget, hold } = setUp();
  hold(1);
  budget.wait(hold(0), LARGE, () => {});
  assert.ok(!budget.admits(hold(0), LARGE));
});

test("a holder's memory moves with its latest message, unless that is exempt", () => {
  const { budget, hold, timers } = setUp();
  const [slow, watcher] = [hold(10), hold(2)];
  assert.ok(budget.admits(watcher, EVENTS));
  assert.ok(budget.admits(watcher, SMALL));
  let hasStarted = false;
  budget.wait(hold(0), MEDIUM, () => {
    hasStarted = true;
  });
  budget.update(Object.assign(slow, { budgetedBytes: 9 * MIB }));
  timers.advance(1);
  assert.ok(!hasStarted, "the watcher fills the reserve");
  assert.ok(budget.admits(watcher, EVENTS));
  timers.advance(1);
  assert.ok(hasStarted, "the watcher has left the reserve");
});

test("only stalled clients are evicted, and only while the budget is full", () => {
  const { evictions, hold, timers } = setUp();
  const [slow, building, first, second] = [hold(1), hold(1), hold(2), hold(2)];
  building.progress = null;
  for (let i = 0; i < 10; i++) {
    slow.progress = i;
    timers.advance(BUDGET_STALL_MS / 2);
  }
  assert.equal(evictions.length, 0);
  hold(3);
  timers.advance(BUDGET_CHECK_MS);
  assert.deepEqual(
    [slow, building, first, second].map(({ isEvicted }) => isEvicted),
    [false, false, true, false],
  );
  assert.deepEqual(evictions, ["response stalled"]);
});

test("waiting messages start from both ends of the queue, as memory becomes free", () => {
  const { budget, hold, timers } = setUp();
  let current = hold(12);
  const order: number[] = [];
  for (const id of [1, 2, 3, 4, 5]) {
    const holder = hold(0);
    budget.wait(holder, LARGE, () => {
      order.push(id);
      current = Object.assign(holder, { budgetedBytes: 12 * MIB });
    });
    if (id === 3) budget.remove(holder);
  }
  for (let count = 0; count < 5; count++) {
    timers.advance(2 * BUDGET_CHECK_MS);
    assert.equal(order.length, count);
    current.budgetedBytes = 0;
  }
  assert.deepEqual(order, [1, 5, 2, 4]);
});

test("the ceiling evicts the longest stalled message, and never a finished or a single one", () => {
  const { evictions, hold, timers } = setUp();
  const [huge, finished, stalled] = [hold(500), hold(8), hold(8)];
  huge.progress = null;
  timers.advance(3 * BUDGET_CHECK_MS);
  finished.budgetedBytes = 0;
  const holders = [huge, finished, stalled, hold(10)];
  assert.deepEqual(
    holders.map(({ isEvicted }) => isEvicted),
    [false, false, true, false],
  );
  assert.deepEqual(evictions, ["response ceiling"]);
});

test("an upload reserves its length, and the next one waits without timing out", () => {
  const { evictions, timers, upload } = setUp();
  const [first, second, complete] = [upload(10), upload(10), upload(1)];
  assert.equal(complete.state, "sending");
  for (let ms = 0; ms < 2 * BODY_STALL_MS; ms += 1000) {
    first.reader!.onChunk(new Uint8Array(1));
    timers.advance(1000);
  }
  assert.deepEqual([first.state, second.state], ["sending", "paused"]);
  first.reader!.onEnd();
  timers.advance(1);
  const third = upload(2);
  assert.deepEqual([first.state, second.state, third.state], ["done", "sending", "paused"]);
  timers.advance(BUDGET_STALL_MS + 1000);
  assert.deepEqual(
    [second.state, third.state, evictions],
    ["evicted", "sending", ["request stalled"]],
  );
  timers.advance(BODY_STALL_MS);
  assert.equal(third.state, "destroyed");
});

test("the waiting uploads of all APIs share a ceiling, with the data that Node.js reads ahead", () => {
  const { evictions, upload } = setUp();
  const states = Array.from({ length: 14 }, () => upload(10).state);
  assert.deepEqual([states.slice(-2), evictions], [["paused", "evicted"], ["request ceiling"]]);
});

test("a waiting upload counts for at most its length, and only until it starts", () => {
  const { buffers, timers, upload } = setUp();
  const first = upload(10);
  upload(1.125);
  assert.equal(buffers.waitingUploads.heldBytes, 1.125 * MIB);
  first.reader!.onEnd();
  timers.advance(1);
  assert.equal(buffers.waitingUploads.heldBytes, 0);
});

test("a closed connection rejects an upload only if the upload has waited", () => {
  const { timers, upload } = setUp();
  const [first, closed, open] = [upload(10), upload(2), upload(2)];
  Object.assign(first.exchange, { mayHaveLeft: true });
  first.reader!.onEnd();
  timers.advance(1);
  closed.reader!.onEnd();
  open.reader!.onEnd();
  timers.soon(() => void Object.assign(closed.exchange, { mayHaveLeft: true }));
  timers.advance(1);
  assert.deepEqual([first.state, closed.state, open.state], ["done", "evicted", "done"]);
});

test("an upload is rejected if it waits for the request timeout, but not for being slow", () => {
  const { timers, upload } = setUp(64 * MIB, 1000);
  const [first, old] = [upload(10), upload(2)];
  timers.advance(999);
  const recent = upload(2);
  assert.equal(old.state, "paused");
  timers.advance(1);
  assert.deepEqual([first.state, old.state, recent.state], ["sending", "evicted", "paused"]);
  first.reader!.onEnd();
  timers.advance(2000);
  assert.equal(recent.state, "sending");
});

test("every eviction is counted, and a sample is logged", () => {
  const time = new FakeTime();
  const counters = new Labelled(["kind", "reason"], () => new Counter());
  const totals: unknown[] = [];
  const report = evictionReporter(
    counters,
    { warn: (_, fields) => totals.push(fields?.["total-evictions"]) },
    time,
  );
  for (let i = 0; i < 15; i++) {
    report("response", "stalled", "here");
    time.advance(1000);
  }
  assert.deepEqual([counters.child("response", "stalled").value, totals], [15, [1, 11]]);
});

test("a complete upload stays in the budget until its response starts", () => {
  const { timers, upload } = setUp();
  const writes = [upload(1), upload(1), upload(1)];
  for (const { exchange, reader } of writes) {
    exchange.respondsAfterHalfClose = true;
    reader!.onEnd();
  }
  const next = upload(2);
  timers.advance(2 * BUDGET_STALL_MS);
  assert.equal(next.state, "paused");
  Object.assign(writes[0]!.exchange, { hasBegun: true });
  timers.advance(2 * BUDGET_CHECK_MS);
  assert.equal(next.state, "sending");
});

test("a complete upload stays in the reserve until its response starts", () => {
  const { timers, upload } = setUp();
  upload(10);
  const medium = () => upload(3 / 16, MIB / 16);
  // Each complete upload counts three times, so four of them fill the reserve.
  const writes = Array.from({ length: 4 }, () => {
    const { exchange, reader, state } = medium();
    assert.equal(state, "sending");
    exchange.respondsAfterHalfClose = true;
    reader!.onChunk(new Uint8Array(MIB / 8));
    reader!.onEnd();
    return exchange;
  });
  const next = medium();
  timers.advance(2 * BUDGET_CHECK_MS);
  assert.equal(next.state, "paused");
  Object.assign(writes[0]!, { hasBegun: true });
  timers.advance(2 * BUDGET_CHECK_MS);
  assert.equal(next.state, "sending");
});

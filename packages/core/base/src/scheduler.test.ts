import assert from "node:assert/strict";
import { test } from "node:test";
import { READ_BUDGET_MS } from "./read-share.ts";
import { BUDGET_MS, type Priority, Scheduler, type Task } from "./scheduler.ts";
import { ManualLoop } from "./testing/manual-loop.ts";
import { WorkQueue } from "./work-queue.ts";

const PRIORITIES: readonly Priority[] = [
  "apply",
  "events",
  "connections",
  "transfer",
  "background",
];
const STEP_MS = 1 / 64;

function fixture(budgetMs?: number) {
  const loop = new ManualLoop();
  const scheduler = new Scheduler(loop, budgetMs);
  const log: string[] = [];
  const task = (name: string, steps = Number.POSITIVE_INFINITY, stepMs = STEP_MS): Task => {
    let left = steps;
    return () => {
      loop.nowMs += stepMs;
      log.push(name);
      return --left > 0;
    };
  };
  const usedMs = (name: string): number => log.filter((entry) => entry === name).length * STEP_MS;
  return { loop, scheduler, log, task, usedMs };
}

test("Scheduler.of() returns one scheduler per clock and timers", () => {
  const [loop, other] = [new ManualLoop(), new ManualLoop()];
  assert.equal(Scheduler.of(loop), Scheduler.of({ clock: loop, timers: loop }));
  assert.notEqual(Scheduler.of(loop), Scheduler.of(other));
  assert.notEqual(Scheduler.of(loop), Scheduler.of({ clock: other, timers: loop }));
});

test("run() finishes a short task synchronously and sets no timer", () => {
  const { loop, scheduler, log, task } = fixture();
  scheduler.run("events", task("a", 3));
  assert.deepEqual(log, ["a", "a", "a"]);
  assert.ok(loop.isIdle);
});

test("run() never defers short tasks that arrive in separate iterations", () => {
  const { loop, scheduler, log, task } = fixture();
  for (let count = 1; count <= 2000; count++) {
    scheduler.run(PRIORITIES[count % PRIORITIES.length]!, task("a", 1));
    assert.equal(log.length, count);
    loop.iterate();
  }
});

test("post() defers a task and queues it only once", () => {
  const { loop, scheduler, log, task } = fixture();
  const once = task("a", 1);
  scheduler.post("events", once);
  scheduler.post("events", once);
  assert.deepEqual(log, []);
  loop.drain();
  assert.deepEqual(log, ["a"]);
});

test("every combination of priorities shares one budget, and none starves", () => {
  for (let mask = 1; mask < 2 ** PRIORITIES.length; mask++) {
    const { loop, scheduler, log, task, usedMs } = fixture();
    const busy = PRIORITIES.filter((_, index) => mask & (1 << index));
    for (const priority of busy.toReversed()) scheduler.post(priority, task(priority));
    for (let i = 0; i < 3; i++) {
      log.length = 0;
      loop.nowMs += 10;
      const durationMs = loop.iterate();
      assert.ok(durationMs <= BUDGET_MS + busy.length * STEP_MS, `${busy}: ${durationMs} ms`);
      assert.deepEqual([...new Set(log)], busy);
      for (const priority of busy) assert.ok(usedMs(priority) >= BUDGET_MS / 5, `${busy}`);
    }
  }
});

test("the highest pending priority gets the time that is not reserved", () => {
  const { loop, scheduler, task, usedMs } = fixture();
  scheduler.post("connections", task("connections"));
  scheduler.post("events", task("events"));
  loop.iterate();
  assert.ok(usedMs("events") >= 0.8 * BUDGET_MS);
});

test("synchronous work counts against the budget and leaves pending priorities their share", () => {
  const { loop, scheduler, task, usedMs } = fixture();
  scheduler.post("transfer", task("transfer"));
  for (let i = 0; i < 1000; i++) scheduler.run("connections", task("connections", 1));
  loop.iterate();
  assert.ok(loop.nowMs <= BUDGET_MS + 3 * STEP_MS, `${loop.nowMs} ms`);
  assert.ok(usedMs("transfer") >= BUDGET_MS / 5);
});

test("a step that overruns the budget does not starve lower priorities", () => {
  const { loop, scheduler, task, usedMs } = fixture();
  scheduler.post("apply", task("apply", 10, 50));
  scheduler.post("background", task("background"));
  loop.iterate();
  assert.ok(usedMs("background") >= BUDGET_MS / 5);
});

test("tasks of one priority run round-robin, and run() does not overtake them", () => {
  const { loop, scheduler, log, task } = fixture();
  scheduler.post("events", task("a", 3));
  scheduler.run("events", task("b", 2));
  loop.drain();
  assert.deepEqual(log, ["a", "b", "a", "b", "a"]);
});

test("a background slice is as long as the other work before it, within bounds", () => {
  const { loop, scheduler, task } = fixture();
  scheduler.post("background", task("a", Number.POSITIVE_INFINITY, 1 / 8));
  const sliceAfter = (othersMs: number): number => {
    loop.nowMs += othersMs;
    return loop.iterate();
  };
  assert.deepEqual([0, 0.5, 20, 0].map(sliceAfter), [1 / 8, 0.5, 1, 1 / 8]);
});

test("a budget of 0 runs one step per priority and iteration on a stopped clock", () => {
  const { loop, scheduler, log, task } = fixture(0);
  scheduler.run("background", task("a", 3, 0));
  scheduler.post("apply", task("b", 3, 0));
  assert.deepEqual(log, ["a"]);
  loop.iterate();
  assert.deepEqual(log, ["a", "b", "a"]);
});

test("run() inside a task defers the inner task", () => {
  const { loop, scheduler, log, task } = fixture();
  scheduler.run("apply", () => {
    scheduler.run("events", task("inner", 1));
    log.push("outer");
    return false;
  });
  loop.drain();
  assert.deepEqual(log, ["outer", "inner"]);
});

test("cancel() removes a pending task, and a running task that cancels itself", () => {
  const { loop, scheduler, log, task } = fixture();
  const pending = task("pending");
  const running: Task = () => {
    log.push("running");
    scheduler.cancel(running);
    scheduler.cancel(pending);
    return true;
  };
  scheduler.post("events", running);
  scheduler.post("events", pending);
  loop.drain();
  assert.deepEqual(log, ["running"]);
});

test("charge() counts estimated time against the budget", () => {
  const { loop, scheduler } = fixture();
  let steps = 0;
  scheduler.post("connections", () => {
    scheduler.charge(BUDGET_MS / 4);
    return ++steps < 100;
  });
  loop.iterate();
  assert.equal(steps, 4);
});

test("a task that throws is dropped, and the others continue", () => {
  const { loop, scheduler, log, task } = fixture();
  scheduler.post("events", () => assert.fail("broken"));
  scheduler.post("events", task("a", 1));
  assert.throws(() => loop.iterate(), /broken/);
  loop.drain();
  assert.deepEqual(log, ["a"]);
});

test("WorkQueue preserves order, reruns unfinished items and survives an error", () => {
  const { loop, scheduler, log, task } = fixture();
  const queue = new WorkQueue<Task>(scheduler, "events", (item) => item(0));
  queue.push(task("a", 2, BUDGET_MS));
  queue.push(() => assert.fail("broken"));
  queue.run();
  queue.push(task("b", 1));
  queue.run();
  assert.throws(() => loop.drain(), /broken/);
  loop.drain();
  assert.deepEqual(log, ["a", "a", "b"]);
  assert.equal(queue.size, 0);
});

test("a backlog in one WorkQueue does not delay another", () => {
  const { loop, scheduler, log, task } = fixture();
  const create = () => new WorkQueue<Task>(scheduler, "connections", (item) => item(0));
  const [flooded, quiet] = [create(), create()];
  for (let i = 0; i < 1000; i++) flooded.push(task("flood", 1, 1));
  flooded.post();
  quiet.push(task("quiet", 1));
  quiet.run();
  loop.iterate();
  assert.equal(log.indexOf("quiet"), 1);
});

/** Adds `count` connections with an endless backlog. Each of their steps takes 1 ms. */
function busyReaders({ loop, scheduler }: ReturnType<typeof fixture>, count: number): number[] {
  const steps: number[] = [];
  for (let id = 0; id < count; id++) {
    const read = (): void => {
      steps.push(id);
      scheduler.readLater(read);
      loop.nowMs += 1;
      scheduler.chargeRead(1);
    };
    scheduler.readLater(read);
  }
  return steps;
}

/** Lets time pass outside the scheduler, and reports it with `charge`. */
function spend(
  { loop, scheduler }: ReturnType<typeof fixture>,
  charge: "chargeRead" | "chargeReadAhead",
  durationMs: number,
): void {
  loop.nowMs += durationMs;
  for (let ms = 0; ms < durationMs; ms++) scheduler[charge](1);
}

test("waiting connections get half as much time as new input or other work took", () => {
  const context = fixture();
  busyReaders(context, 200);
  spend(context, "chargeRead", READ_BUDGET_MS);
  assert.equal(context.loop.iterate(), READ_BUDGET_MS / 2);
  context.loop.nowMs += 300;
  assert.equal(context.loop.iterate(), 150);
  assert.equal(context.loop.iterate(), READ_BUDGET_MS);
});

test("waiting connections lose that share in an iteration in which input piles up", () => {
  const context = fixture();
  busyReaders(context, 50);
  spend(context, "chargeReadAhead", 4);
  spend(context, "chargeRead", READ_BUDGET_MS - 4);
  assert.equal(context.loop.iterate(), 1);
  spend(context, "chargeReadAhead", 3);
  spend(context, "chargeRead", READ_BUDGET_MS - 3);
  assert.equal(context.loop.iterate(), READ_BUDGET_MS / 2);
});

test("time that is owed to applying is deducted from the waiting connections", () => {
  const context = fixture();
  context.scheduler.post("apply", context.task("apply"));
  spend(context, "chargeRead", READ_BUDGET_MS + 3);
  context.loop.iterate();
  const steps = busyReaders(context, 50);
  context.loop.iterate();
  assert.equal(steps.length, READ_BUDGET_MS - 3);
});

test("applying, events and compaction keep up with reading, in short iterations", () => {
  const context = fixture();
  const { loop, scheduler, task, usedMs } = context;
  const steps = busyReaders(context, 50);
  for (const name of ["apply", "events", "history"] as const) scheduler.post(name, task(name));
  for (let i = 0; i < 25; i++) assert.ok(loop.iterate() < 4 * READ_BUDGET_MS);
  assert.deepEqual(
    steps,
    Array.from({ length: 25 * READ_BUDGET_MS }, (_, i) => i % 50),
  );
  assert.deepEqual(
    [usedMs("apply"), usedMs("events"), 4 * usedMs("history")],
    Array(3).fill(steps.length),
  );
});

test("reading beyond the budget is repaid in slices, but only while applying can run", () => {
  const { loop, scheduler, task } = fixture();
  const apply = task("apply");
  const read = (): void => {
    for (let ms = 0; ms < 3 * READ_BUDGET_MS; ms++) scheduler.chargeRead(1);
  };
  scheduler.post("apply", apply);
  read();
  for (let i = 0; i < 3; i++) {
    assert.equal(scheduler.hasReadBudget, false);
    assert.equal(loop.iterate(), READ_BUDGET_MS);
  }
  assert.equal(loop.iterate(), BUDGET_MS);
  read();
  scheduler.cancel(apply);
  loop.iterate();
  assert.equal(scheduler.hasReadBudget, true);
});

test("syncs, pauses and a few small reads do not lengthen an apply slice", () => {
  const { loop, scheduler, task } = fixture();
  scheduler.post("apply", task("apply"));
  for (const readMs of [0, 1, 5_000]) {
    loop.nowMs += 5_000;
    scheduler.chargeRead(readMs);
    assert.equal(loop.iterate(), BUDGET_MS);
  }
});

test("a busy connection gets one step in each iteration", () => {
  const context = fixture();
  const steps = busyReaders(context, 2);
  context.loop.iterate();
  assert.deepEqual(steps, [0, 1]);
});

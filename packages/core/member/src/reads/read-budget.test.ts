import assert from "node:assert/strict";
import { test } from "node:test";
import { FakeTime, testSeeds, unservedAfterStorm } from "@kvorum/base/testing";
import { CONCURRENT_READS, OVERLOAD_READ_MS } from "./limits.ts";
import { ReadBudget } from "./read-budget.ts";

const clock = { monotonicMs: () => 0 };
const a = { name: "a" };
const b = { name: "b" };

function site(limitBytes: number, maxWaiting = 100) {
  const started: string[] = [];
  const budget = new ReadBudget({ clock, limitBytes, maxWaiting });
  const enter = (client: object, name: string, bytes: number) =>
    budget.enter(client, bytes, () => started.push(name))!;
  return { budget, started, enter };
}

test("a read that does not fit in the budget waits until others finish", () => {
  const { budget, started, enter } = site(100);
  const first = enter(a, "first", 60);
  const second = enter(b, "second", 60);
  assert.deepEqual(started, ["first"]);
  first.leave();
  assert.deepEqual(started, ["first", "second"]);
  second.leave();
  assert.equal(budget.usedBytes, 0);
});

test("the client with the fewest running reads is admitted next", () => {
  const { started, enter } = site(100);
  const greedy = Array.from({ length: 10 }, (_, i) => enter(a, `a${i}`, 50));
  const modest = enter(b, "b", 50);
  assert.deepEqual(started, ["a0", "a1"]);
  greedy[0]!.leave();
  assert.deepEqual(started, ["a0", "a1", "b"]);
  modest.leave();
  assert.deepEqual(started, ["a0", "a1", "b", "a2"]);
});

test("a read larger than the budget runs alone and is not starved", () => {
  const { started, enter } = site(100);
  const small = enter(a, "small", 10);
  const large = enter(b, "large", 500);
  enter(a, "later", 10);
  assert.deepEqual(started, ["small"], "a later read does not overtake the large one");
  small.leave();
  assert.deepEqual(started, ["small", "large"]);
  large.leave();
  assert.deepEqual(started, ["small", "large", "later"]);
});

test("a read may take extra memory as long as a quarter of the budget stays free", () => {
  const { budget, started, enter } = site(100);
  const first = enter(a, "first", 20);
  assert.equal(first.tryTake(55), true);
  assert.equal(first.tryTake(1), false);
  enter(b, "second", 60);
  assert.deepEqual(started, ["first"]);
  first.give(35);
  assert.deepEqual(started, ["first", "second"]);
  first.leave();
  assert.equal(budget.usedBytes, 60);
});

test("at most maxReading reads fetch concurrently, and the next starts when one has data to send", () => {
  const started: string[] = [];
  const budget = new ReadBudget({ clock, limitBytes: 100, maxWaiting: 100, maxReading: 2 });
  const tickets = ["1", "2", "3", "4"].map(
    (name) => budget.enter({ name }, 10, () => started.push(name))!,
  );
  assert.deepEqual(started, ["1", "2"]);
  tickets[0]!.hasRead();
  tickets[0]!.hasRead();
  assert.deepEqual(started, ["1", "2", "3"]);
  tickets[0]!.leave();
  assert.deepEqual(started, ["1", "2", "3"]);
  tickets[1]!.leave();
  assert.deepEqual(started, ["1", "2", "3", "4"]);
  tickets[2]!.leave();
  tickets[3]!.leave();
  assert.equal(budget.usedBytes, 0);
});

test("a read that leaves the queue never starts, and a full queue rejects new reads", () => {
  const { budget, started, enter } = site(10, 1);
  const running = enter(a, "running", 10);
  const waiting = enter(a, "waiting", 10);
  assert.equal(
    budget.enter(b, 1, () => {}),
    null,
  );
  waiting.leave();
  running.leave();
  assert.deepEqual(started, ["running"]);
  assert.equal(budget.usedBytes, 0);
  assert.equal(budget.waitingCount, 0);
});

test("misuse of a ticket fails an assertion and leaves the accounting unchanged", () => {
  const { budget, enter } = site(100);
  const running = enter(a, "running", 60);
  const waiting = enter(b, "waiting", 50);
  assert.throws(() => waiting.take(1), /before it was admitted/);
  assert.throws(() => waiting.hasRead(), /before it was admitted/);
  assert.throws(() => running.give(1), /more memory than it took/);
  running.leave();
  assert.throws(() => running.leave(), /twice/);
  assert.equal(budget.usedBytes, 50);
});

/** Returns an empty budget from whose queue a caller has just left. */
function budgetAfterCancellation(time: FakeTime): ReadBudget {
  const budget = new ReadBudget({ clock: time, limitBytes: 100, maxWaiting: 100 });
  const running = budget.enter({}, 100, () => {})!;
  budget.enter({}, 1, () => {})!.leave(true);
  running.leave();
  return budget;
}

test("while callers are leaving, two reads run at a time, and a slow one counts for a second", () => {
  const time = new FakeTime();
  const budget = budgetAfterCancellation(time);
  let started = 0;
  for (let i = 0; i < 3; i++) budget.enter({}, 1, () => started++);
  assert.equal(started, 2);
  time.advance(OVERLOAD_READ_MS);
  budget.admit();
  assert.equal(started, 3);
});

test("while callers are leaving, responses on slow links do not delay other reads", () => {
  const budget = budgetAfterCancellation(new FakeTime());
  for (let i = 0; i < 10; i++) {
    const ticket = budget.enter({}, 1, () => {})!;
    assert.equal(budget.waitingCount, 0);
    ticket.hasRead();
  }
});

for (const seed of testSeeds("3")) {
  for (const protocol of ["gRPC", "HTTP/1.1"]) {
    test(`a storm of large ${protocol} reads that share one CPU ends (seed ${seed})`, async () => {
      const [time, costMs, sliceMs] = [new FakeTime(), 100, 5];
      const limits = { limitBytes: 1000, maxWaiting: 1000, maxReading: CONCURRENT_READS };
      const budget = new ReadBudget({ clock: time, ...limits });
      const running = new Set<() => void>();
      const runSlice = (): void => {
        const [step] = running;
        if (step !== undefined) {
          running.delete(step);
          running.add(step);
          step();
        }
        time.after(sliceMs, runSlice);
      };
      runSlice();
      const unserved = await unservedAfterStorm({ time, seed, costMs }, (attempt) => {
        let spentMs = 0;
        const leave = (isCanceled: boolean): void => {
          attempt.onTimeout = () => {};
          running.delete(step);
          ticket.leave(isCanceled);
        };
        const step = (): void => {
          spentMs += sliceMs;
          if (spentMs === costMs / 2) ticket.hasRead();
          if (spentMs < costMs) return;
          attempt.respond();
          leave(false);
        };
        const ticket = budget.enter({}, 1, () => running.add(step), {
          mayHaveLeft: () => !attempt.isOpen,
        })!;
        if (protocol === "gRPC") attempt.onTimeout = () => leave(true);
      });
      assert.equal(unserved, 0);
    });
  }
}

test("a full queue rejects a half-closed caller instead of a new one", () => {
  const budget = new ReadBudget({ clock: new FakeTime(), limitBytes: 10, maxWaiting: 1 });
  const events: string[] = [];
  const running = budget.enter({}, 10, () => {})!;
  const halfClosed = budget.enter({}, 10, () => assert.fail("an evicted read started"), {
    mayHaveLeft: () => true,
    reject() {
      events.push("rejected");
      halfClosed!.leave();
    },
  });
  budget.enter({}, 7, () => events.push("started"));
  assert.equal(
    budget.enter({}, 1, () => {}),
    null,
  );
  running.leave();
  assert.deepEqual([events, budget.usedBytes], [["rejected", "started"], 7]);
});

test("a backlog of half-closed callers runs two reads at a time, even while they send", () => {
  const time = new FakeTime();
  const budget = new ReadBudget({ clock: time, limitBytes: 10, maxWaiting: 10 });
  const blocker = budget.enter({}, 10, () => {})!;
  const started: number[] = [];
  const tickets = [0, 1, 2, 3].map(
    (id) => budget.enter({}, 1, () => started.push(id), { mayHaveLeft: () => true })!,
  );
  time.advance(500);
  blocker.leave();
  tickets[0]!.hasRead();
  assert.deepEqual(started, [0, 1]);
  tickets[0]!.leave();
  assert.deepEqual(started, [0, 1, 2]);
});

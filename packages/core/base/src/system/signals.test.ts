import assert from "node:assert/strict";
import { getEventListeners } from "node:events";
import { test } from "node:test";
import { collectGarbage } from "../testing/garbage.ts";
import { joinSignals, onAbortUntil } from "./signals.ts";

const listenersOf = (controllers: readonly AbortController[]) =>
  controllers.flatMap(({ signal }) => getEventListeners(signal, "abort"));

test("onAbortUntil leaves no listener after either signal is aborted, even after a collection", async (t) => {
  for (const [aborted, calls] of [
    [0, 2],
    [1, 0],
  ] as const) {
    const controllers = [new AbortController(), new AbortController()] as const;
    const listener = t.mock.fn();
    for (let i = 0; i < 2; i++)
      onAbortUntil(controllers[0].signal, controllers[1].signal, listener);
    await collectGarbage();
    controllers[aborted].abort();
    assert.equal(listener.mock.callCount(), calls);
    assert.deepEqual(listenersOf(controllers), []);
  }
});

test("onAbortUntil handles signals that are already aborted", (t) => {
  const listener = t.mock.fn();
  onAbortUntil(AbortSignal.abort(), AbortSignal.abort(), listener);
  assert.equal(listener.mock.callCount(), 0);
  onAbortUntil(AbortSignal.abort(), new AbortController().signal, listener);
  assert.equal(listener.mock.callCount(), 1);
});

test("joinSignals passes on the reason, and leaves no listener after an abort or part()", () => {
  const controllers = [new AbortController(), new AbortController()] as const;
  const join = () => joinSignals(...controllers.map(({ signal }) => signal));
  const parted = join();
  parted.part();
  const early = join();
  controllers[1].abort("reason");
  assert.deepEqual(
    [parted.signal.aborted, early.signal.reason, join().signal.reason],
    [false, "reason", "reason"],
  );
  assert.deepEqual(listenersOf(controllers), []);
});

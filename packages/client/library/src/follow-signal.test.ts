import assert from "node:assert/strict";
import { test } from "node:test";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { settled } from "@kvorum/base/testing";
import { followSignal } from "./follow-signal.ts";

test("followSignal retains only the signals that have listeners", async () => {
  setFlagsFromString("--expose-gc");
  const collectGarbage = runInNewContext("gc") as () => void;
  const source = new AbortController();
  const follow = (): AbortSignal => {
    const controller = new AbortController();
    followSignal(source.signal, controller);
    return controller.signal;
  };
  let notifiedCount = 0;
  const listen = (signal: AbortSignal) => signal.addEventListener("abort", () => notifiedCount++);
  listen(follow());
  const reachable = follow();
  const dependent = AbortSignal.any([follow()]);
  const others = Array.from({ length: 2000 }, () => new WeakRef(follow()));
  for (const reference of others) AbortSignal.any([reference.deref()!]);
  listen(others[0]!.deref()!);
  await settled();
  collectGarbage();
  const retainedCount = others.filter((reference) => reference.deref() !== undefined).length;
  assert.ok(retainedCount < 110, `${retainedCount} signals`);
  source.abort("stopped");
  assert.deepEqual([notifiedCount, reachable.reason], [2, "stopped"]);
  assert.equal(dependent.reason, "stopped");
});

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
  const [late, unused] = Array.from({ length: 200 }, () => new WeakRef(follow()));
  listen(late!.deref()!);
  await settled();
  collectGarbage();
  assert.equal(unused!.deref(), undefined);
  source.abort("stopped");
  assert.deepEqual([notifiedCount, reachable.reason], [2, "stopped"]);
});

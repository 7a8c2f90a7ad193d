import assert from "node:assert/strict";
import { test } from "node:test";
import { StopStack } from "./stop-stack.ts";

test("a component has finished stopping before its dependency stops", async () => {
  const stops = new StopStack();
  const stopped: string[] = [];
  stops.defer(() => stopped.push("disk"));
  stops.use({ stop: () => new Promise(setImmediate).then(() => stopped.push("transport")) });
  await stops.runAsync();
  assert.deepEqual(stopped, ["transport", "disk"]);
});

import assert from "node:assert/strict";
import { test } from "node:test";
import { silentLog } from "../testing/running-proxy.ts";
import { parseRemote, Remotes } from "./remotes.ts";

test("deactivated members are tried only after all active ones", () => {
  const [a, b, c] = ["a:1", "b:1", "c:1"].map(parseRemote);
  const remotes = new Remotes([a!, b!, c!], silentLog);
  remotes.deactivate(b!, new Error("connection refused"));
  assert.deepEqual(remotes.candidates(), [a, c, b]);
  assert.deepEqual(remotes.candidates(), [c, a, b]);
  remotes.activate(b!);
  assert.deepEqual(remotes.candidates(), [b, a, c]);
});

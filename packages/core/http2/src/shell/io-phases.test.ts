import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextIteration } from "node:timers/promises";
import { IoPhases, MAX_DEFERRED_BYTES, type PhasedLink } from "./io-phases.ts";

function setUp() {
  const phases = new IoPhases();
  const events: string[] = [];
  const link = (name: string, hasBacklog = false): PhasedLink => ({
    deferredBytes: 0,
    hasBacklog,
    handleInput: (chunk) => events.push(`${name} handles ${Buffer.from(chunk).toString()}`),
    writeOutput: () => events.push(`${name} writes`),
  });
  const read = (from: PhasedLink, text: string) => phases.defer(from, Buffer.from(text));
  return { phases, events, link, read };
}

test("all input of an iteration is handled before any output is written", async () => {
  const { events, link, read } = setUp();
  const [a, b] = [link("a"), link("b")];
  assert.deepEqual([read(a, "1"), read(a, "2"), read(b, "3")], [true, true, true]);
  assert.deepEqual(events, []);
  await nextIteration();
  assert.deepEqual(events, ["a handles 12", "b handles 3", "a writes", "b writes"]);
});

test("the input of a lone client, or of a connection with a backlog, is not deferred", async () => {
  const { link, read } = setUp();
  const a = link("a");
  read(a, "1");
  await nextIteration();
  assert.equal(read(a, "2"), false);
  assert.equal(read(link("b", true), "3"), false);
});

test("a large read is not deferred, and follows the connection's deferred input", () => {
  const { events, link, read } = setUp();
  const a = link("a");
  read(a, "1");
  assert.equal(read(a, "x".repeat(MAX_DEFERRED_BYTES)), false);
  assert.deepEqual(events, ["a handles 1", "a writes"]);
});

test("input that exceeds the buffer is handled whole and in order", async () => {
  const { events, link, read } = setUp();
  const texts = Array.from({ length: 100 }, (_, i) => String(i).padEnd(10_000, "."));
  for (const text of texts) read(link("c"), text);
  await nextIteration();
  assert.deepEqual(
    events.filter((event) => event !== "c writes"),
    texts.map((text) => `c handles ${text}`),
  );
});

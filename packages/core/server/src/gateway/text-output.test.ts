import assert from "node:assert/strict";
import { test } from "node:test";
import { Scheduler } from "@kvorum/base";
import { ManualLoop } from "@kvorum/base/testing";
import { TextOutput } from "./text-output.ts";

/**
 * Creates a TextOutput whose writes and event-loop iterations are logged. Writing a long chunk
 * takes a whole time slice.
 */
function opened() {
  const log: string[] = [];
  const state = { hasCapacity: true };
  const loop = new ManualLoop();
  const exchange = {
    write: (text: string) => {
      if (text.length > 9) loop.nowMs += 1.5;
      log.push(text.length > 9 ? `${text[0]}*${text.length}` : text);
      return state.hasCapacity;
    },
    end: () => void log.push("end"),
  };
  const output = new TextOutput({
    exchange,
    scheduler: new Scheduler(loop),
    onFull: () => log.push("full"),
    onIdle: () => log.push("idle"),
  });
  const drain = (): void => {
    while (!loop.isIdle) {
      log.push("yield");
      loop.iterate();
    }
  };
  return { output, log, state, drain };
}

const long = (letter: string): string => letter.repeat(70_000);

test("long text is written one chunk per iteration, and later text follows it", () => {
  const { output, log, drain } = opened();
  assert.equal(output.write("short"), true);
  assert.equal(output.write([long("a"), long("b")]), false);
  assert.equal(output.write("later"), false);
  drain();
  const expected = ["short", "a*70000", "yield", "b*70000", "yield", "later", "idle"];
  assert.deepEqual(log, expected);
  assert.equal(output.write(["x", "", "y"]), true);
  output.end();
  assert.deepEqual(log.slice(expected.length), ["x", "y", "end"]);
});

test("the next chunk is generated after the client has read the previous one", () => {
  const { output, log, state } = opened();
  state.hasCapacity = false;
  assert.equal(output.write(["a", "b"]), false);
  output.end();
  assert.deepEqual(log, ["a", "full"]);
  output.drained();
  state.hasCapacity = true;
  output.drained();
  assert.deepEqual(log, ["a", "full", "b", "full", "end"]);
});

test("nothing is generated for a client that has disconnected", () => {
  const { output, log, drain } = opened();
  output.write([long("a"), long("b")]);
  output.stop();
  drain();
  output.end();
  assert.deepEqual(log, ["a*70000", "yield"]);
});

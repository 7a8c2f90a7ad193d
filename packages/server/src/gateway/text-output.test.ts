import assert from "node:assert/strict";
import { test } from "node:test";
import { ManualTimers } from "../testing/gateway-harness.ts";
import { TextOutput } from "./text-output.ts";

/** An exchange that notes what is written, and the turns of the event loop between. */
function opened() {
  const log: string[] = [];
  const state = { hasRoom: true, turn: null as (() => void) | null };
  const timers = Object.assign(new ManualTimers(), {
    soon: (callback: () => void) => {
      state.turn = callback;
      return { cancel: () => {} };
    },
  });
  const exchange = {
    write: (text: string) => {
      log.push(text.length > 9 ? `${text[0]}*${text.length}` : text);
      return state.hasRoom;
    },
    end: () => void log.push("end"),
  };
  const output = new TextOutput({
    exchange,
    timers,
    onFull: () => log.push("full"),
    onIdle: () => log.push("idle"),
  });
  const nextTurn = (): void => {
    const callback = state.turn;
    state.turn = null;
    log.push("turn");
    callback?.();
  };
  return { output, log, state, nextTurn };
}

const long = (letter: string): string => letter.repeat(70_000);

test("long texts leave one piece a turn, and what comes meanwhile follows them", () => {
  const { output, log, nextTurn } = opened();
  assert.equal(output.write("short"), true);
  assert.equal(output.write([long("a"), long("b")]), false);
  assert.equal(output.write("behind"), false);
  nextTurn();
  nextTurn();
  const expected = ["short", "a*70000", "turn", "b*70000", "turn", "behind", "idle"];
  assert.deepEqual(log, expected);
  assert.equal(output.write(["x", "", "y"]), true);
  output.end();
  assert.deepEqual(log.slice(expected.length), ["x", "y", "end"]);
});

test("the next piece is made when the client has taken the one before; the end comes last", () => {
  const { output, log, state } = opened();
  state.hasRoom = false;
  assert.equal(output.write(["a", "b"]), false);
  output.end();
  assert.deepEqual(log, ["a", "full"]);
  output.drained();
  state.hasRoom = true;
  output.drained();
  assert.deepEqual(log, ["a", "full", "b", "full", "end"]);
});

test("nothing is made for a client that is gone", () => {
  const { output, log, nextTurn } = opened();
  output.write([long("a"), long("b")]);
  output.stop();
  nextTurn();
  output.end();
  assert.deepEqual(log, ["a*70000", "turn"]);
});

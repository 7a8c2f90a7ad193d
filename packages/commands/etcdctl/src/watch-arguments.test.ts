import assert from "node:assert/strict";
import { test } from "node:test";
import { checkWatchEnvironment, watchArguments } from "./watch-arguments.ts";

const none = { key: "", rangeEnd: "" };

test("watchArguments() splits the key, range end and command", () => {
  assert.deepEqual(watchArguments(["k"], null, none), { key: "k", rangeEnd: null, command: null });
  assert.deepEqual(watchArguments(["a", "b"], null, none), {
    key: "a",
    rangeEnd: "b",
    command: null,
  });
  assert.deepEqual(watchArguments(["k", "sh", "-c", "x"], 1, none), {
    key: "k",
    rangeEnd: null,
    command: ["sh", "-c", "x"],
  });
});

test("watchArguments() takes the key from the environment", () => {
  const environment = { key: "k", rangeEnd: "z" };
  assert.deepEqual(watchArguments(["echo"], 0, environment), {
    key: "k",
    rangeEnd: "z",
    command: ["echo"],
  });
});

test("watchArguments() rejects bad arguments with etcdctl's error messages", () => {
  const rejected = (words: string[], dashAt: number | null, environment: typeof none) => {
    try {
      watchArguments(words, dashAt, environment);
    } catch (error) {
      return (error as Error).message;
    }
    return "accepted";
  };
  assert.equal(rejected([], null, none), "bad number of arguments");
  assert.equal(
    rejected(["k"], 1, none),
    "bad number of arguments (found separator --, but no commands)",
  );
  assert.equal(
    rejected(["k"], null, { key: "e", rangeEnd: "" }),
    "bad number of arguments (found conflicting environment key)",
  );
});

test("checkWatchEnvironment() rejects a range end without a key", () => {
  assert.throws(() => checkWatchEnvironment({ key: "", rangeEnd: "wz" }), {
    message: 'ETCDCTL_WATCH_KEY is empty but got ETCDCTL_WATCH_RANGE_END="wz"',
    exitCode: 128,
  });
});

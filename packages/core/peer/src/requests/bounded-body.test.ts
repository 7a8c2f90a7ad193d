import assert from "node:assert/strict";
import { PassThrough } from "node:stream";
import { test } from "node:test";
import { readBoundedBody } from "./bounded-body.ts";

function read(maxBytes: number): { stream: PassThrough; outcomes: string[]; ended: Promise<void> } {
  const stream = new PassThrough();
  const outcomes: string[] = [];
  const ended = new Promise<void>((resolve) => {
    const settle = (outcome: string): void => {
      outcomes.push(outcome);
      resolve();
    };
    readBoundedBody(stream, maxBytes, {
      complete: (body) => settle(Buffer.from(body).toString("latin1")),
      tooLong: () => settle("too long"),
      broken: () => settle("broken"),
    });
  });
  return { stream, outcomes, ended };
}

test("readBoundedBody() accepts a body of exactly the maximum length", async () => {
  const { stream, outcomes, ended } = read(6);
  stream.write("abc");
  stream.end("def");
  await ended;
  assert.deepEqual(outcomes, ["abcdef"]);
});

test("readBoundedBody() stops at the first byte over the limit and reports it once", async () => {
  const { stream, outcomes, ended } = read(5);
  stream.write("abc");
  stream.write("def");
  await ended;
  stream.destroy();
  await new Promise((resolve) => stream.once("close", resolve));
  assert.deepEqual(outcomes, ["too long"]);
});

test("readBoundedBody() reports an aborted body once", async () => {
  const { stream, outcomes, ended } = read(5);
  stream.write("abc");
  stream.destroy(new Error("reset"));
  await ended;
  await new Promise((resolve) => setImmediate(resolve));
  assert.deepEqual(outcomes, ["broken"]);
});

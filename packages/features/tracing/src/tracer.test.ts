import assert from "node:assert/strict";
import { test } from "node:test";
import { FakeTime } from "@kvorum/base/testing";
import { parseTraceParent } from "./trace-parent.ts";
import { type FinishedSpan, Tracer } from "./tracer.ts";

const traceId = "4bf92f3577b34da6a3ce929d0e0e4736";
const spanId = "00f067aa0ba902b7";

test("traceparent is parsed according to W3C Trace Context", () => {
  const read = (text: string): boolean | null => parseTraceParent(text)?.isSampled ?? null;
  assert.equal(read(`00-${traceId}-${spanId}-01`), true);
  assert.equal(read(`00-${traceId}-${spanId}-00`), false);
  assert.equal(read(`00-${traceId}-${spanId}-03`), true);
  assert.equal(read(`cc-${traceId}-${spanId}-01-later`), true);
  for (const wrong of [
    "",
    `ff-${traceId}-${spanId}-01`,
    `00-${traceId}-${spanId}-01-later`,
    `00-${"0".repeat(32)}-${spanId}-01`,
    `00-${traceId}-${"0".repeat(16)}-01`,
    `00-${traceId.toUpperCase()}-${spanId}-01`,
  ]) {
    assert.equal(read(wrong), null, wrong);
  }
  assert.equal(parseTraceParent(undefined), null);
});

function tracer(samplesPerMillion: number, random: number): { of: Tracer; spans: FinishedSpan[] } {
  const spans: FinishedSpan[] = [];
  let last = 0;
  const of = new Tracer({
    clock: new FakeTime(),
    samplesPerMillion,
    random: () => random,
    randomHex: (bytes) => (++last).toString(16).padStart(2 * bytes, "0"),
    finished: (span) => void spans.push(span),
  });
  return { of, spans };
}

test("sampling follows the caller's flag if there is one, and the sampling rate otherwise", () => {
  const isSampled = (rate: number, random: number, parent?: string): boolean =>
    tracer(rate, random).of.begin("x", parent) !== null;
  assert.equal(isSampled(0, 0), false);
  assert.equal(isSampled(1_000_000, 0.999_999), true);
  assert.equal(isSampled(250_000, 0.2), true);
  assert.equal(isSampled(250_000, 0.3), false);
  assert.equal(isSampled(0, 0, `00-${traceId}-${spanId}-01`), true);
  assert.equal(isSampled(1_000_000, 0, `00-${traceId}-${spanId}-00`), false);
});

test("a span ends only once and is linked to its parent and child spans", () => {
  const { of, spans } = tracer(0, 0);
  const span = of.begin("call", `00-${traceId}-${spanId}-01`)!;
  span.addChild("part", 2, 1);
  span.end([], null);
  span.end([], "late");
  assert.deepEqual(
    spans.map(({ name, parentId, error }) => ({ name, parentId, error })),
    [
      { name: "part", parentId: spans[1]!.spanId, error: null },
      { name: "call", parentId: spanId, error: null },
    ],
  );
  assert.ok(spans.every((one) => one.traceId === traceId && one.startMs <= one.endMs));
});

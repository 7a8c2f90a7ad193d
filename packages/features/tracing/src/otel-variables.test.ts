import assert from "node:assert/strict";
import { test } from "node:test";
import { exportHeaders, resourceAttributes } from "./otel-variables.ts";

const noWarnings = { warn: (message: string) => assert.fail(message) };

test("values are trimmed and percent-decoded, and the last entry of a name applies", () => {
  const OTEL_EXPORTER_OTLP_HEADERS = "a=1, Authorization = Basic%20a+b== ,A=2,key-bin=é,";
  assert.deepEqual(exportHeaders({ OTEL_EXPORTER_OTLP_HEADERS }, noWarnings), [
    ["a", "2"],
    ["authorization", "Basic a+b=="],
    ["key-bin", "w6k="],
  ]);
  const OTEL_RESOURCE_ATTRIBUTES = "City=Z%C3%BCrich%2C CH";
  assert.deepEqual(resourceAttributes({ OTEL_RESOURCE_ATTRIBUTES }, noWarnings), [
    ["City", "Zürich, CH"],
  ]);
  assert.deepEqual(exportHeaders({}, noWarnings), []);
});

test("the headers for traces replace the general ones", () => {
  const environment = {
    OTEL_EXPORTER_OTLP_HEADERS: "a=1",
    OTEL_EXPORTER_OTLP_TRACES_HEADERS: "b=2",
  };
  assert.deepEqual(exportHeaders(environment, noWarnings), [["b", "2"]]);
});

test("a malformed entry is skipped with a warning that does not quote it", () => {
  const variable = "OTEL_EXPORTER_OTLP_HEADERS";
  for (const entry of [
    "secret",
    "=secret",
    "Basic secret=",
    "a=%zz",
    "a=b%0Ac",
    ":path=/",
    "TE=a",
  ]) {
    const warnings: unknown[] = [];
    const log = { warn: (...args: unknown[]) => void warnings.push(args) };
    assert.deepEqual(exportHeaders({ [variable]: `${entry},b=2` }, log), [["b", "2"]], entry);
    assert.deepEqual(warnings, [["skipped a malformed entry", { variable, position: 1 }]]);
  }
});

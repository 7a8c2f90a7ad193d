import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import { Worker } from "node:worker_threads";
import { entriesOf, parseImport } from "./import-file.ts";
import { MAX_TOKENS, VALUE_BYTES } from "./limits.ts";

test("quoted values take about their size in memory", async () => {
  const url = import.meta.resolve("@kvorum/key-formats/import-file");
  for (const [name, start, line] of [
    ["k.yaml", "", `a: "${"x\\t".repeat(2000)}"\n`],
    ["k.csv", "sep=,\n", `a,"${'x""'.repeat(2000)}"\n`],
  ] as const) {
    const worker = new Worker(
      `const { url, bytes, name } = require("node:worker_threads").workerData;
      import(url).then(({ parseImport }) => parseImport(bytes, name));`,
      {
        eval: true,
        workerData: { url, name, bytes: Buffer.from(start + line.repeat(1500)) },
        resourceLimits: { maxOldGenerationSizeMb: 96, maxYoungGenerationSizeMb: 8 },
      },
    );
    assert.deepEqual(await once(worker, "exit"), [0]);
  }
});

test("a file that could exhaust the heap is rejected", () => {
  for (const [name, text, message] of [
    ["k.json", "[".repeat(MAX_TOKENS + 1), /1000000 tokens/],
    ["k.json", `[{"key":"a","valueBase64":"${"AAAA".repeat(6 << 20)}"}]`, /Entry 1 .*16 MiB/],
    ["k.json", `{"a":"${"\\n".repeat(1e7)}"}`, /too large/],
    ["k.yaml", "#\n".repeat(MAX_TOKENS), /1000000 tokens/],
    ["k.yaml", `a: |${"\n".repeat(4_000_001)}`, /4000000 lines/],
    ["k.yaml", `a: "${"x".repeat(VALUE_BYTES)}"`, /Line 1 .*16 MiB/],
    ["k.yaml", "[".repeat(200), /nested too deeply/],
  ] as const)
    assert.throws(() => entriesOf(parseImport(Buffer.from(text), name), {}), message);
});

test("aliases cannot multiply a file beyond the limits", () => {
  for (const [leaf, level, message] of [
    ["x", "[*, *]", /50000 keys/],
    ["{}", "{<<: [*, *]}", /1000000 tokens/],
    ["x".repeat(1 << 20), "[*, *]", /192 MiB/],
  ] as const) {
    const lines = Array.from(
      { length: 40 },
      (_, i) => `- &a${i} ${i === 0 ? leaf : level.replaceAll("*", `*a${i - 1}`)}\n`,
    );
    assert.throws(() => parseImport(Buffer.from(lines.join("")), "-", { flattens: true }), message);
  }
});

test("the indentation of nested JSON does not count toward a limit", () => {
  const service = { loadBalancer: { servers: [{ url: "a" }] } };
  const services = Object.fromEntries(Array.from({ length: 25_000 }, (_, i) => [i, service]));
  const bytes = Buffer.from(JSON.stringify({ services }, null, 2));
  assert.equal(parseImport(bytes, "a.json", { flattens: true }).items!.length, 25_000);
});

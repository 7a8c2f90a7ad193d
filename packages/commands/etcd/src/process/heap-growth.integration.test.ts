import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";
import { AUTOMATIC, growthPercent } from "./heap-growth.ts";

const MIB = 2 ** 20;

test("a small heap may grow by 64 MiB, and V8 decides for a large heap", () => {
  assert.equal(growthPercent(16 * MIB, 4096 * MIB), 400);
  assert.equal(growthPercent(128 * MIB, 4096 * MIB), 50);
  assert.equal(growthPercent(200 * MIB, 4096 * MIB), AUTOMATIC);
});

test("the growth is at most an eighth of the heap limit", () => {
  assert.equal(growthPercent(16 * MIB, 128 * MIB), 100);
  assert.equal(growthPercent(16 * MIB, 48 * MIB), AUTOMATIC);
});

/** Runs `body` after `spaceOutCollections`, and returns the percentages that were set. */
function percentages(body: string, ...nodeFlags: string[]): number[] {
  const program = `
    import { setTimeout as sleep } from "node:timers/promises";
    import { spaceOutCollections } from ${JSON.stringify(new URL("./heap-growth.js", import.meta.url))};
    import { V8Flags } from ${JSON.stringify(new URL("./v8-flags.js", import.meta.url))};
    const values = [];
    const v8 = new V8Flags();
    spaceOutCollections({ set: (flag) => (values.push(flag.value), v8.set(flag)) });
    ${body}
    console.log(JSON.stringify(values));`;
  const flags = ["--expose-gc", "--max-old-space-size=1024", ...nodeFlags, "--input-type=module"];
  const { stdout, stderr } = spawnSync(process.execPath, [...flags, "-e", program], {
    encoding: "utf8",
    timeout: 120_000,
  });
  assert.equal(stderr, "");
  return JSON.parse(stdout);
}

test("the percentage returns to V8's choice once a full collection finds a large heap", () => {
  const values = percentages(`
    gc();
    while (values.length === 0) await sleep(10);
    globalThis.live = Array.from({ length: 20 }, () => new Array(2 ** 20).fill(0.5));
    gc();
    while (values.at(-1) !== ${AUTOMATIC}) await sleep(10);`);
  assert.ok(values[0]! >= 100, String(values));
  assert.equal(values.at(-1), AUTOMATIC);
});

test("a percentage that the operator has set is kept", () => {
  assert.deepEqual(percentages("gc(); await sleep(10);", "--heap-growing-percent=20"), []);
});

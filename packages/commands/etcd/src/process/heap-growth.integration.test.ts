import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";
import { AUTOMATIC, growthPercent, heapFlags } from "./heap-growth.ts";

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

test("only a small heap is collected early, and only under a light load is it shrunk", () => {
  const light = { isHeavy: false, limitBytes: 4096 * MIB, liveBytes: 20 * MIB, grownBytes: 0 };
  const changed = (state: object) =>
    heapFlags({ ...light, elapsedMs: 0, youngBytes: 4 * MIB, ...state })
      .slice(2)
      .filter(({ value, defaultValue }) => value !== defaultValue)
      .map(({ name }) => name.split("-")[0]);
  assert.deepEqual(changed({ youngBytes: 2 * MIB }), []);
  assert.deepEqual(changed({}), ["semi"]);
  assert.deepEqual(changed({ grownBytes: 10 * MIB }), ["semi", "incremental"]);
  const afterBurst = { youngBytes: 32 * MIB, grownBytes: 50 * MIB };
  assert.deepEqual(changed(afterBurst), ["semi", "incremental", "optimize"]);
  const heavy = { ...afterBurst, isHeavy: true };
  assert.deepEqual(changed({ ...heavy, youngBytes: 16 * MIB }), []);
  assert.deepEqual(changed(heavy), ["semi"]);
  assert.deepEqual(changed({ ...heavy, liveBytes: 64 * MIB }), ["semi"]);
  assert.deepEqual(changed({ ...heavy, elapsedMs: 5000 }), ["semi", "incremental"]);
  assert.deepEqual(changed({ ...afterBurst, liveBytes: 500 * MIB }), []);
});

test("only a large heap may allocate objects directly in the old generation", () => {
  const state = {
    isHeavy: true,
    limitBytes: 4096 * MIB,
    grownBytes: 0,
    elapsedMs: 0,
    youngBytes: 0,
  };
  const pretenures = (liveBytes: number) =>
    heapFlags({ ...state, liveBytes }).find(({ name }) => name.endsWith("pretenuring"))!.value;
  assert.equal(pretenures(20 * MIB), false);
  assert.equal(pretenures(500 * MIB), true);
});

/** Runs `body` after `fitHeapToLoad`, and returns the percentages that were set. */
function percentages(body: string, ...nodeFlags: string[]): number[] {
  const program = `
    import { getHeapSpaceStatistics } from "node:v8";
    import { setTimeout as sleep } from "node:timers/promises";
    import { fitHeapToLoad } from ${JSON.stringify(new URL("./heap-growth.ts", import.meta.url))};
    import { V8Flags } from ${JSON.stringify(new URL("./v8-flags.ts", import.meta.url))};
    const values = [];
    const v8 = new V8Flags();
    fitHeapToLoad({ set: (flag) => (flag.name === "heap-growing-percent" && values.push(flag.value), v8.set(flag)) });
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

test("V8 enlarges the young generation under a heavy load, and shrinks it under a light one", () => {
  const body = `
    const youngMib = () =>
      getHeapSpaceStatistics().find((one) => one.space_name === "new_space").space_size / ${MIB};
    const kept = [];
    const allocate = (count) => {
      for (let i = 0; i < count; i++) kept[i % 20_000] = new Array(20).fill(i);
    };
    while (youngMib() < 16) await sleep(0, allocate(40_000));
    // V8 would shrink it by itself only below 1 MB/s.
    while (youngMib() > 4) await sleep(20, allocate(500));`;
  assert.ok(percentages(body, "--max-semi-space-size=16").length > 0);
});

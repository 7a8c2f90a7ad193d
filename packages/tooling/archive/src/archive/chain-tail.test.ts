import assert from "node:assert/strict";
import { test } from "node:test";
import { SketchedArchive } from "../testing/sketched-archive.ts";
import { listChainTail } from "./chain-tail.ts";

for (const spannedCount of [1, 2]) {
  test(`a chain's tail includes a segment that spans ${spannedCount} of its snapshots`, async () => {
    const sketch = new SketchedArchive();
    const chain = sketch.startChain();
    const old = sketch.segment(10, 1);
    sketch.full();
    for (let i = 0; i < spannedCount; i++) {
      sketch.write(10, 1);
      sketch.full();
    }
    const newest = [sketch.segment(10, 1), sketch.segment(10, 1)];
    const all = await sketch.destination.list();
    const listed = await listChainTail(async (folder, after = "") => {
      const objects = all.filter(({ name }) => name.startsWith(folder) && name > folder + after);
      return { objects, folders: [] };
    }, chain);
    assert.deepEqual(
      listed.map(({ name }) => name).filter((name) => name.endsWith(".seg")),
      spannedCount === 1 ? newest : [old, ...newest],
    );
  });
}

for (const [name, fullsCount] of [
  ["only one snapshot", 1],
  ["an empty partial listing", 2],
] as const) {
  test(`the tail of a chain with ${name} is the whole chain`, async () => {
    const sketch = new SketchedArchive();
    const chain = sketch.startChain();
    sketch.segment(10, 1);
    if (fullsCount === 2) sketch.full();
    sketch.segment(10, 1);
    const all = await sketch.destination.list();
    const listed = await listChainTail(async (folder, after) => {
      const objects = all.filter((object) => after === undefined && object.name.startsWith(folder));
      return { objects, folders: [] };
    }, chain);
    assert.deepEqual(new Set(listed), new Set(all));
  });
}

test("the log of a chain without a snapshot is not listed", async () => {
  const requested: string[] = [];
  await listChainTail(async (folder) => {
    requested.push(folder);
    return { objects: [], folders: [] };
  }, "chain");
  assert.deepEqual(requested, ["chain/full/"]);
});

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

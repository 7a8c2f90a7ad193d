import assert from "node:assert/strict";
import { test } from "node:test";
import { SketchedArchive } from "@kvorum/archive/testing";
import { verifyChain } from "./verify.ts";

test("the log before the newest snapshot is missing only once later segments exist", async () => {
  const sketch = new SketchedArchive();
  const { archive } = sketch;
  const problems = async () => {
    const [chain] = await archive.chains();
    // An encrypted chain is not replayed without a private key.
    const fulls = chain!.fulls.map((full) => ({ ...full, recipients: ["age1"] }));
    const context = { archive, workDirectory: "", load: () => assert.fail("it must not replay") };
    const result = await verifyChain(context, { ...chain!, fulls }, { nowMs: sketch.timeMs });
    return result.problems.map(({ object }) => object).filter((name) => name.endsWith(".seg"));
  };
  sketch.startChain();
  const late = sketch.segment(1, 1);
  sketch.full();
  sketch.destination.objects.delete(late);
  assert.deepEqual(await problems(), []);
  sketch.segment(1, 1);
  assert.deepEqual(await problems(), [late]);
});

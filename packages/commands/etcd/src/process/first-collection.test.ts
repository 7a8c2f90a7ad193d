import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";

/** Runs `program` in a new process, so that it has a fresh heap, and returns its stdout. */
function printedBy(program: string): string {
  const module = JSON.stringify(new URL("./first-collection.ts", import.meta.url));
  const whole = `import { collectStartGarbage } from ${module};\n${program}`;
  const { stdout, stderr } = spawnSync(process.execPath, ["--input-type=module", "-e", whole], {
    encoding: "utf8",
  });
  assert.equal(stderr, "");
  return stdout;
}

test("garbage is collected and V8's flags are restored", () => {
  const printed = printedBy(`
    import { setImmediate as turn } from "node:timers/promises";
    import { cachedDataVersionTag as tag } from "node:v8";
    const [garbage, before] = [new WeakRef({}), tag()];
    await turn();
    console.log(collectStartGarbage(), garbage.deref(), tag() === before, globalThis.gc);`);
  assert.equal(printed, "true undefined true undefined\n");
});

test("a large heap is not collected", () => {
  const printed = printedBy(`
    const kept = new Array(10_000_000).fill(0.5);
    console.log(collectStartGarbage(), kept.length);`);
  assert.equal(printed, "false 10000000\n");
});

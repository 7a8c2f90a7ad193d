import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";

const module = new URL("./exit-process.ts", import.meta.url).href;

/** Exits with code 7 while holding `bytes`. Returns whether a full collection ran during the exit. */
function collectsAtExit(bytes: number): boolean {
  const script = `
    import { writeSync } from "node:fs";
    import { exitProcess } from ${JSON.stringify(module)};
    globalThis.held = [new ArrayBuffer(${bytes}), {}];
    const marker = new WeakRef(held[1]);
    process.on("exit", () => writeSync(1, String(marker.deref() === undefined)));
    setInterval(() => {
      held.pop();
      exitProcess(7);
    }, 1);`;
  const { status, stdout } = spawnSync(process.execPath, ["--input-type=module", "-e", script]);
  assert.equal(status, 7);
  return JSON.parse(String(stdout));
}

test("a command that holds much memory collects its garbage before it exits", () => {
  assert.equal(collectsAtExit(40 << 20), true);
});

test("a small command exits without a collection", () => {
  assert.equal(collectsAtExit(0), false);
});

for (const [situation, code, status] of [
  ["waits on an unreferenced timer", "setTimeout(() => exitProcess(0), 60_000).unref()", 1],
  ["exits", "setTimeout(() => exitProcess(0))", 0],
  ["sets its exit code", "process.exitCode = 0", 0],
] as const) {
  test(`after failOnEarlyDrain(), a program that ${situation} has status ${status}`, () => {
    const url = JSON.stringify(module);
    const program = `import { exitProcess, failOnEarlyDrain } from ${url}; failOnEarlyDrain("tool"); ${code}`;
    const child = spawnSync(process.execPath, ["--input-type=module", "-e", program]);
    assert.equal(child.status, status);
    assert.equal(/^tool: .*before the command had finished/m.test(`${child.stderr}`), status === 1);
  });
}

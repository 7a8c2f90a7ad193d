import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";

test("a worker starts with V8's default flags, and the changed flags are then restored", () => {
  const program = `
    import { once } from "node:events";
    import { cachedDataVersionTag as tag } from "node:v8";
    import { Worker } from "node:worker_threads";
    import { THRESHOLDS } from ${JSON.stringify(new URL("./compilation.ts", import.meta.url))};
    import { V8Flags } from ${JSON.stringify(new URL("./v8-flags.ts", import.meta.url))};
    const initial = tag();
    const v8 = new V8Flags();
    for (const flag of THRESHOLDS) v8.set(flag);
    v8.set({ name: "heap-growing-percent", value: 300, defaultValue: 0 });
    const changed = tag();
    const code = \`import { parentPort } from "node:worker_threads"; parentPort.postMessage(null);\`;
    const thread = new Worker(code, { eval: true });
    await once(process, "worker");
    const during = tag();
    await once(thread, "exit");
    console.log(changed !== initial, during === initial, tag() === changed);`;
  const { stdout, stderr } = spawnSync(process.execPath, ["--input-type=module", "-e", program], {
    encoding: "utf8",
    timeout: 120_000,
  });
  assert.deepEqual({ stdout, stderr }, { stdout: "true true true\n", stderr: "" });
});

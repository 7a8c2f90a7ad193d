import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";
import { thresholdsOf } from "./compilation.ts";

test("the running V8 supports the flags selected for its version", () => {
  const { stdout } = spawnSync(process.execPath, ["--v8-options"], { encoding: "utf8" });
  for (const flag of thresholdsOf(process.versions.v8).flags) {
    const name = flag.replace(/=.*/, "");
    assert.ok(stdout.includes(`${name} (`), `${process.version} has no ${name}`);
  }
});

test("the thresholds are bytecode budgets or call counts, depending on the V8 version", () => {
  assert.match(thresholdsOf("11.3.244.8-node.38").flags.join(" "), /budget/);
  for (const version of ["12.4.254.21-node.57", "13.6.233.17-node.66", "14.6.202.34-node.34"]) {
    assert.match(thresholdsOf(version).flags.join(" "), /count/);
  }
});

test("a worker starts with V8's default flags, and the early-optimization flags are then restored", () => {
  const program = `
    import { once } from "node:events";
    import { setTimeout as sleep } from "node:timers/promises";
    import { cachedDataVersionTag as tag } from "node:v8";
    import { Worker } from "node:worker_threads";
    import { optimiseEarly } from ${JSON.stringify(new URL("./compilation.js", import.meta.url))};
    const own = tag();
    optimiseEarly();
    while (tag() === own) await sleep(10);
    const early = tag();
    const code = \`import { parentPort } from "node:worker_threads"; parentPort.postMessage(null);\`;
    const thread = new Worker(code, { eval: true });
    await once(process, "worker");
    const during = tag();
    await once(thread, "exit");
    console.log(during === own, tag() === early);`;
  const { stdout, stderr } = spawnSync(process.execPath, ["--input-type=module", "-e", program], {
    encoding: "utf8",
    timeout: 120_000,
  });
  assert.deepEqual({ stdout, stderr }, { stdout: "true true\n", stderr: "" });
});

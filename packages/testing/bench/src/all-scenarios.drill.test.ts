import assert from "node:assert/strict";
import { tmpdir } from "node:os";
import { test } from "node:test";
import { kvorumServer, referenceServer, skipWithout } from "@kvorum/testkit";
import { allScenarios } from "./all-scenarios.ts";
import { deviceStatistics } from "./device-writes.ts";
import { Recorder } from "./recorder.ts";
import { highlights, readmeHighlights } from "./report/highlights.ts";
import { compareScenario } from "./scenarios/compare-scenarios.ts";

const servers = [kvorumServer(), referenceServer()].filter((one) => one !== null);
const noServer = servers.length === 0 ? "neither Kvorum's server nor etcd is here" : false;
const noDevice =
  deviceStatistics(tmpdir()) === null && "the temporary directory is not on a block device";
const noDisks =
  process.env["KVORUM_SLOW_DISKS"] !== "1" && "mounts simulated disks; set KVORUM_SLOW_DISKS=1";

// Larger clusters and longer peer links run the same code as the remaining cases.
for (const scenario of allScenarios.filter(
  ({ name }) => !/^(members [57]|distance 70 ms between)/.test(name),
)) {
  const missing = scenario.findMissing?.() ?? null;
  const skip =
    noServer ||
    (/^(simulated|delayed syncs)/.test(scenario.name) && noDisks) ||
    (scenario.name === "everyday disk writes" && noDevice) ||
    (scenario.needs !== undefined && skipWithout(scenario.needs)) ||
    (missing !== null && `requires ${missing}`);
  test(`scenario "${scenario.name}" runs at minimal scale`, { skip }, async () => {
    const recorder = new Recorder();
    await compareScenario(scenario, {
      // One server is enough to test the scenario. Comparing servers is left to the benchmark.
      servers: servers.slice(0, 1),
      recorder,
      rounds: 1,
      durationMs: 300,
      isQuick: true,
      seed: 1,
      catchUpEntries: 2000,
      memoryKeys: 1000,
      largeKeys: 1000,
      largeValueBytes: 2000,
      directory: null,
      log: () => undefined,
    });
    assert.deepEqual(recorder.progress.failures, []);
    const figures = recorder.progress.samples.flatMap((one) => one.figures);
    assert.ok(figures.length > 0);
    for (const { name, value } of figures) assert.ok(Number.isFinite(value) && value >= 0, name);
    for (const { case: name, figure } of [
      ...Object.values(highlights).flat(),
      ...readmeHighlights,
    ]) {
      if (name !== scenario.name) continue;
      assert.ok(
        figures.some((one) => one.name === figure),
        `the summary needs "${figure}"`,
      );
    }
  });
}

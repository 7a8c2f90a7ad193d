import assert from "node:assert/strict";
import { test } from "node:test";
import { kvorumServer, referenceServer } from "@kvorum/testkit";
import { allScenarios } from "./all-scenarios.ts";
import { compareScenarios } from "./compare-scenarios.ts";
import { canRun } from "./scenario.ts";

const servers = [kvorumServer(), referenceServer()].filter((one) => one !== null);
const skip = servers.length === 0 ? "neither Kvorum's server nor etcd is here" : false;

for (const scenario of allScenarios.filter(canRun)) {
  test(`scenario "${scenario.name}" runs at minimal scale`, { skip }, async () => {
    const measurements = await compareScenarios({
      // One server is enough to test the scenario. Comparing servers is left to the benchmark.
      servers: servers.slice(0, 1),
      scenarios: [scenario],
      rounds: 1,
      durationMs: 300,
      isQuick: true,
      seed: 1,
      directory: null,
      log: () => undefined,
    });
    const figures = measurements.flatMap((one) => one.figures);
    assert.ok(figures.length > 0);
    for (const { name, value } of figures) assert.ok(Number.isFinite(value) && value >= 0, name);
  });
}

import { test } from "node:test";
import { IS_DRILL } from "@kvorum/base/testing";
import { runSeeds } from "@kvorum/testkit/faults";
import { simulateBackups } from "./testing/simulation/scenario.ts";

test("backups stay restorable in many seeds of the simulation", () =>
  runSeeds(IS_DRILL ? 60 : 10, simulateBackups));

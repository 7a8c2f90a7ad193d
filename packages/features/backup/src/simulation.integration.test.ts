import { test } from "node:test";
import { runSeeds } from "@kvorum/testkit/faults";
import { simulateBackups } from "./testing/simulation/scenario.ts";

test("backups stay restorable in many seeds of the simulation", () =>
  runSeeds(60, simulateBackups));

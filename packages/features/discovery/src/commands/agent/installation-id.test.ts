import assert from "node:assert/strict";
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { temporaryDirectory } from "@kvorum/base/testing";
import { installationId } from "./installation-id.ts";

test("the ID comes from Consul's data directory, else the machine ID, else the name", (t) => {
  const directory = temporaryDirectory(t);
  const [machine, data] = [join(directory, "machine-id"), join(directory, "data")];
  const lines: string[] = [];
  const id = (dataDir = "") => installationId("n", dataDir, (line) => lines.push(line), [machine]);
  const byName = id();
  writeFileSync(machine, "uninitialized\n");
  assert.equal(id(), byName);
  const byConsul = id(data);
  writeFileSync(machine, `${"a".repeat(32)}\n`);
  const byMachine = id();
  assert.equal(new Set([byName, byConsul, byMachine, "a".repeat(32)]).size, 4);
  assert.deepEqual([id(data), lines], [byConsul, []]);
  rmSync(data, { recursive: true });
  assert.notEqual(id(data), byConsul);
  // A data directory that cannot be used does not stop the agent.
  assert.deepEqual([id(join(machine, "data")), lines.length], [byMachine, 1]);
});

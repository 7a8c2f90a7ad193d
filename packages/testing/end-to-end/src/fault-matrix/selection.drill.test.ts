/** The cells of the matrix that depend most on redirects. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { clusterPrograms } from "@kvorum/testkit";
import { CELLS } from "./faults.ts";
import { runCells, skipMatrix } from "./run-cells.ts";
import { checkCells, formatVerdict } from "./verdict.ts";

const skip = skipMatrix();

for (const name of ["follower: cut off", "leader: cut off", "follower: slow link"]) {
  test(`clients keep working in the cell "${name}"`, { skip }, async () => {
    const cell = CELLS.find((one) => one.name === name)!;
    const server = clusterPrograms(["kvorum"])[0]!;
    const [verdict] = await checkCells([cell], 1, () => runCells([{ cell, server }]));
    assert.equal(verdict!.state, "passed", formatVerdict(verdict!));
  });
}

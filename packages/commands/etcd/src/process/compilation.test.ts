import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";
import { thresholdsOf } from "./compilation.ts";

test("the running V8 supports the flags selected for its version", () => {
  const { stdout } = spawnSync(process.execPath, ["--v8-options"], { encoding: "utf8" });
  for (const { name } of thresholdsOf(process.versions.v8).flags) {
    assert.ok(stdout.includes(`--${name} (`), `${process.version} has no ${name}`);
  }
});

test("the thresholds are bytecode budgets or call counts, depending on the V8 version", () => {
  assert.match(thresholdsOf("11.3.244.8-node.38").flags[0]!.name, /budget/);
  for (const version of ["12.4.254.21-node.57", "13.6.233.17-node.66", "14.6.202.34-node.34"]) {
    assert.match(thresholdsOf(version).flags[0]!.name, /count/);
  }
});

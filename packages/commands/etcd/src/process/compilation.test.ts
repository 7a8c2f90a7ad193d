import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";
import { EAGER_RELEASE, THRESHOLDS } from "./compilation.ts";

test("the running V8 supports the flags", () => {
  const { stdout } = spawnSync(process.execPath, ["--v8-options"], { encoding: "utf8" });
  for (const { name } of [...THRESHOLDS, EAGER_RELEASE]) {
    assert.ok(stdout.includes(`--${name} (`), `${process.version} has no ${name}`);
  }
});

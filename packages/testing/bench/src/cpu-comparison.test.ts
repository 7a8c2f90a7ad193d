import assert from "node:assert/strict";
import { test } from "node:test";
import { CPU_CASE } from "./bench-cases.ts";
import { regressions } from "./cpu-comparison.ts";
import type { Row } from "./report/rows.ts";

test("regressions() reports more than 10 % of additional CPU time", () => {
  const row = (figure: string, kvorum: number): Row => ({
    case: CPU_CASE,
    figure,
    unit: "µs",
    better: "less",
    values: { kvorum, previous: 10 },
  });
  assert.deepEqual(regressions([row("a", 5), row("b", 10.9), row("c", 12)]), [
    "c takes 20 % more CPU time than in the previous release",
  ]);
});

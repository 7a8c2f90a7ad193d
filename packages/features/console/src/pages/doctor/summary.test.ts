import assert from "node:assert/strict";
import { test } from "node:test";
import { summarizeChecks } from "./summary.ts";

test("the summary accounts for every check", () => {
  assert.equal(summarizeChecks([{ status: "ok" }]), "1 of 1 check passed.");
  const statuses = ["ok", "warning", "critical", "not checked"] as const;
  assert.equal(
    summarizeChecks(statuses.map((status) => ({ status }))),
    "1 of 4 checks passed; 2 found problems; 1 was skipped for lack of data.",
  );
});

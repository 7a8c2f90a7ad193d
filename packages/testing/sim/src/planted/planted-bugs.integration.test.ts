/** Tests the checkers: each planted bug must be found within a bounded number of seeds. */

import assert from "node:assert/strict";
import { on } from "node:events";
import { after, before, test } from "node:test";
import type { Worker } from "node:worker_threads";
import { plantedBugs } from "./planted-bugs.ts";
import { type Finding, MAX_SEEDS, startSearch } from "./search-thread.ts";

let thread: Worker;
let findings: AsyncIterator<[Finding]>;
before(() => {
  thread = startSearch();
  findings = on(thread, "message") as AsyncIterator<[Finding]>;
});
after(() => thread.terminate());

for (const { name, minSeeds = 1 } of plantedBugs) {
  test(`the simulator finds the planted bug: ${name}`, async (t) => {
    let finding: Finding;
    // Tests may be filtered out, but the search reports every bug.
    do [finding] = (await findings.next()).value;
    while (finding.name !== name);
    assert.ok(finding.violation !== null, `not found by ${minSeeds} of ${MAX_SEEDS} seeds`);
    t.diagnostic(finding.violation);
  });
}

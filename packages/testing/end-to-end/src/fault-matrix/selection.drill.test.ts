/** A few cells of the matrix on this build only, with fixed expectations instead of a comparison. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { clusterPrograms } from "@kvorum/testkit";
import { formatTable } from "./comparison.ts";
import { CELLS } from "./faults.ts";
import { runCell, skipMatrix } from "./run-cell.ts";

/** A write that starts before the member has detected the fault may time out. */
const DETECTION_MS = 5000;
const skip = skipMatrix();

for (const [name, reachesLeader] of [
  ["follower: cut off", false],
  ["leader: cut off", false],
  ["follower: slow link", true],
] as const) {
  test(`clients keep working in the cell "${name}"`, { skip }, async () => {
    const builds = await runCell(
      CELLS.find((cell) => cell.name === name)!,
      clusterPrograms(["kvorum"]),
    );
    const table = formatTable(name, builds);
    for (const [client, { counts, failures }] of builds[0]!) {
      const hasChoice = /endpoints|library/.test(client);
      if (hasChoice || reachesLeader) assert.equal(counts["expired leases"], 0, table);
      if (hasChoice) {
        assert.deepEqual(
          failures.filter(({ atMs }) => atMs > DETECTION_MS),
          [],
          table,
        );
        // A watch that stays on a cut-off member is silent for 9 s.
        assert.ok(counts["silent watch seconds"] < 6, table);
      }
      // Go's mutex deletes its key unconditionally, and only once.
      if (!client.startsWith("Go"))
        assert.equal(counts["blocked locks"] + counts["doubly held locks"], 0, table);
    }
  });
}

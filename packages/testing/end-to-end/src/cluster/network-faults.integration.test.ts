/**
 * Runs three- and five-member clusters in network namespaces under load, with partitions, packet
 * loss, paused members and slow disks: docs/spec/reliability.md 6. The history is checked at the
 * end.
 */

import { type TestContext, test } from "node:test";
import {
  clusterPrograms,
  HANG_LIMIT_MS,
  IS_DRILL,
  kindsUnderTest,
  NamespaceNetwork,
  type ProgramKind,
  skipWithout,
  skipWithoutPrograms,
  withCluster,
} from "@kvorum/testkit";
import { clusterFaults, sufferFault } from "./fault-schedule.ts";
import { runRecorded } from "./recorded-run.ts";

const noNamespaces = NamespaceNetwork.skip();

for (const membersCount of IS_DRILL ? [3, 5] : [3]) {
  const kinds = kindsUnderTest(Array.from({ length: membersCount }, (): ProgramKind => "kvorum"));
  const skip = skipWithoutPrograms(kinds) || noNamespaces;
  const name = `${membersCount} members keep every promise over cuts, loss, pauses and slow disks`;
  test(name, { skip }, (t) => sufferAll(t, kinds, 4711 + membersCount));
}

async function sufferAll(
  t: TestContext,
  kinds: readonly ProgramKind[],
  seed: number,
): Promise<void> {
  t.diagnostic(`seed ${seed}`);
  const network = NamespaceNetwork.create(kinds.length);
  try {
    await withCluster({ programs: clusterPrograms(kinds), network }, async (cluster) => {
      const result = await runRecorded(cluster, { seed }, async (load) => {
        for (const fault of clusterFaults) {
          if (kinds.length > 3 && fault.dependsOnSize !== true) continue;
          const missing = skipWithout(...fault.needs);
          if (missing !== false) {
            t.diagnostic(`${fault.name}: skipped, ${missing}`);
            continue;
          }
          await load.waitForResponses(50, HANG_LIMIT_MS);
          const recoveryMs = await sufferFault(fault, { cluster, network, load });
          t.diagnostic(`${fault.name}: next write ${recoveryMs.toFixed(0)} ms after its end`);
        }
        await load.waitForResponses(100, HANG_LIMIT_MS);
      });
      t.diagnostic(JSON.stringify(result));
    });
  } finally {
    network.dispose();
  }
}
